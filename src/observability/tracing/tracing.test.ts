// Tests the spans that an embedded server sends to an OpenTelemetry collector.

import { afterEach, beforeEach, expect, test } from "vitest";
import { defaultConfig } from "#config";
import { Etcd } from "#embed";
import { dial } from "#rpc";
import { ZapShapedLogger } from "../logging/logger.js";
import type { Span } from "./otlp.js";
import { SpanExporter } from "./span-exporter.js";
import { Collector } from "./testkit.js";

const PUT = "/etcdserverpb.KV/Put";
/** A put of an empty value at "k", and its first bytes alone. */
const REQUEST = Uint8Array.of(0x0a, 1, 0x6b);
const TRUNCATED = REQUEST.subarray(0, 2);
const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const CALLER = "00f067aa0ba902b7";

let closers: (() => unknown)[];
let lines: string[];

beforeEach(() => {
  closers = [];
  lines = [];
});

afterEach(async () => {
  for (const close of closers.reverse()) await close();
});

async function collect(): Promise<Collector> {
  const collector = await Collector.listen(0);
  closers.push(() => collector.close());
  return collector;
}

function loggerOfLines(): ZapShapedLogger {
  return new ZapShapedLogger("info", "json", { write: (line) => lines.push(line) });
}

function losses(): unknown[] {
  return lines.map((line) => JSON.parse(line)).filter(({ msg }) => msg === "traces were lost");
}

/** A server that exports to `address`, and a function that calls it with the given `traceparent`. */
async function serve(address: string, samplesPerMillion: number) {
  const etcd = await Etcd.start(
    {
      listenPeerUrls: [],
      listenClientUrls: ["http://127.0.0.1:0"],
      tracing: { ...defaultConfig().tracing, enabled: true, address, samplesPerMillion, instanceId: "m1" },
    },
    { memory: true, logger: loggerOfLines() },
  );
  closers.push(() => etcd.stop());
  const connection = await dial({ address: { host: "127.0.0.1", port: etcd.clientPort() } });
  closers.push(() => connection.close());
  const put = (traceparent?: string, request = REQUEST): Promise<unknown> =>
    connection.unary(PUT, request, {
      metadata: traceparent === undefined ? [] : [["traceparent", traceparent]],
    });
  return { etcd, put };
}

test("a call belongs to the trace of its caller", async () => {
  const collector = await collect();
  const { etcd, put } = await serve(collector.address, 0);
  await put(`00-${TRACE}-${CALLER}-01`);
  await expect(put(`00-${TRACE}-${CALLER}-01`, TRUNCATED)).rejects.toThrow("unexpected EOF");
  const port = etcd.clientPort();
  await etcd.stop();
  const span = {
    resource: { "service.name": "etcd", "service.instance.id": "m1" },
    traceId: TRACE,
    parentId: CALLER,
    name: "etcdserverpb.KV/Put",
    tookMs: expect.any(Number),
    attributes: {
      "rpc.system.name": "grpc",
      "rpc.method": "etcdserverpb.KV/Put",
      "rpc.response.status_code": "OK",
      "server.address": "127.0.0.1",
      "server.port": port,
    },
    error: undefined,
  };
  const attributes = { ...span.attributes, "rpc.response.status_code": "INTERNAL" };
  const error = "grpc: error unmarshalling request: unexpected EOF";
  expect(collector.spans).toEqual([span, { ...span, attributes, error }]);
  expect(collector.spans[0].tookMs).toBeGreaterThan(0);
});

test("the sampling rate applies to calls whose caller has made no sampling decision", async () => {
  const [nothing, collector] = [await collect(), await collect()];
  const [none, all] = [await serve(nothing.address, 0), await serve(collector.address, 1_000_000)];
  for (const header of [undefined, `00-${TRACE}-${CALLER}-00`, `00-${"0".repeat(32)}-${CALLER}-01`, "?"]) {
    await none.put(header);
    await all.put(header);
  }
  await none.etcd.stop();
  expect(nothing.spans).toEqual([]);
  await all.etcd.stop();
  expect(collector.spans.map(({ parentId }) => parentId)).toEqual(["", "", ""]);
  expect(new Set(collector.spans.map(({ traceId }) => traceId)).size).toBe(3);
});

test("without a collector calls are still served, and one line reports the lost spans", async () => {
  const collector = await collect();
  const { address } = collector;
  await collector.close();
  const { etcd, put } = await serve(address, 1_000_000);
  for (let i = 0; i < 5; i++) await put();
  await etcd.stop();
  expect(losses()).toEqual([expect.objectContaining({ level: "warn", collector: address })]);
});

test("spans are dropped when the queue is full", async () => {
  const collector = await collect();
  const tracing = { ...defaultConfig().tracing, address: collector.address };
  const exporter = new SpanExporter(tracing, loggerOfLines());
  const span: Span = {
    traceId: Buffer.from(TRACE, "hex"),
    spanId: Buffer.from(CALLER, "hex"),
    parentId: undefined,
    name: "call",
    startMs: 1,
    endMs: 2,
    attributes: [],
    error: undefined,
  };
  for (let i = 0; i < 5000; i++) exporter.add(span);
  await exporter.close();
  expect(collector.spans).toHaveLength(4096);
  expect(losses()).toEqual([expect.objectContaining({ error: "too many at a time" })]);
});
