// Tests watches through the gRPC proxy during rare events in the cluster. The cluster is a fake.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Client, type Watcher, type WatchResponse } from "#client";
import {
  ErrAuthOldRevision,
  ErrCompacted,
  ErrFutureRev,
  ErrInvalidAuthToken,
  ErrPermissionDenied,
  ResponseHeader,
  rpcpb,
  StatusCode,
} from "#proto";
import { inProcessConnector } from "#proxy";
import { RpcServer } from "#rpc";
import { turns, until } from "#testing";
import { FakeCluster } from "../../../src/client/testkit.js";
import { CallFailure } from "../../../src/client/transport.js";
import { Topic } from "../../../src/proxy/grpc-proxy/broadcast.js";
import { Namespace } from "../../../src/proxy/grpc-proxy/namespace.js";
import { type ProxyWatcher, WatchProxy } from "../../../src/proxy/grpc-proxy/watch.js";

let cluster: FakeCluster;
let revision: bigint;
let server: RpcServer;
let backend: Client;
let proxy: WatchProxy;
let caller: Client;

beforeEach(() => {
  cluster = new FakeCluster();
  revision = 60n;
  cluster.handler = answerRange;
  server = new RpcServer();
  backend = cluster.client();
  proxy = new WatchProxy(backend, new Namespace(""));
  proxy.registerOn(server);
  server.register("etcdserverpb.KV", "Range", "unary", (call) => call.reply(answerRange()));
  caller = new Client({ endpoints: ["127.0.0.1:1"], connector: inProcessConnector(server) });
});

afterEach(() => {
  for (const client of [caller, backend]) client.close();
  server.close();
});

function answerRange(): Uint8Array {
  return toBinary(rpcpb.RangeResponseSchema, create(rpcpb.RangeResponseSchema, { header: { revision } }));
}

/** The start revisions of the watches that the proxy has created at the cluster. */
function starts(): bigint[] {
  return cluster.streams.flatMap(({ creations }) => creations.map(({ startRevision }) => startRevision));
}

function next(watcher: AsyncIterable<WatchResponse>): Promise<IteratorResult<WatchResponse>> {
  return watcher[Symbol.asyncIterator]().next();
}

test("a view is stale while the cluster does not respond to the proxy, and only then", async () => {
  const connector = inProcessConnector(server);
  await using viewer = new Client({ endpoints: ["127.0.0.1:1"], connector, silentAfterMs: 200 });
  const opening = viewer.view("a");
  await until(() => starts().length === 1);
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision } });
  const view = await opening;
  await until(() => cluster.calls.length > 3, "the cluster has responded to probes");
  expect(view.stale).toBe(false);
  cluster.handler = () => new Promise(() => {});
  await until(() => view.stale);
});

test("a watch that fails to be created while an earlier one is pending closes only its own stream", async () => {
  const unhandled: unknown[] = [];
  const note = (error: unknown): void => void unhandled.push(error);
  process.on("unhandledRejection", note);
  let release = (_answer: Uint8Array): void => {};
  cluster.handler = (_port, _path, _settings, request) => {
    if (String(fromBinary(rpcpb.RangeRequestSchema, request).key) === String(Buffer.from("b")))
      return new CallFailure(StatusCode.PermissionDenied, "broken");
    return new Promise((resolve) => {
      release = resolve;
    });
  };
  const watchers = ["a", "b"].map((key) => caller.watch.create(key));
  await until(() => cluster.calls.length === 2);
  await turns();
  release(answerRange());
  await until(() => starts().length === 1);
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision } });
  await expect(next(watchers[1])).rejects.toThrow("broken");
  process.off("unhandledRejection", note);
  expect(unhandled).toEqual([]);
});

test("a watch is cancelled once when its cluster has older data than before", async () => {
  const watcher = caller.watch.create("k");
  await until(() => starts().length === 1);
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision } });
  revision = 20n;
  cluster.streams[0].observer.onEnd(new CallFailure(StatusCode.Unavailable, "gone"));
  await until(() => starts().length === 2);
  cluster.streams[1].respond({ created: true, watchId: 0n, header: { revision } });
  await expect(next(watcher)).rejects.toMatchObject({ row: ErrFutureRev });
  expect(starts()).toEqual([0n, 61n]);
});

test.each([
  { row: ErrInvalidAuthToken, code: "Unauthenticated", isResumed: true },
  { row: ErrAuthOldRevision, code: "InvalidArgument", isResumed: true },
  { row: ErrPermissionDenied, code: "PermissionDenied", isResumed: false },
])(
  "a restarted member rejects a watch with $code; its caller resumes it: $isResumed",
  async ({ row, code, isResumed }) => {
    const watcher = caller.watch.create("k", { metadata: { token: "t" }, createdNotify: true });
    await until(() => starts().length === 1);
    cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision } });
    await next(watcher);
    cluster.streams[0].observer.onEnd(new CallFailure(StatusCode.Unavailable, "gone"));
    revision = 70n;
    const cancelReason = `rpc error: code = ${code} desc = ${row.message}`;
    // Only a new stream of the caller reads the range again. The proxy's client may retry a few times before that.
    const isSettled = (): boolean => cluster.calls.length === 2 || watcher.isClosed;
    for (let attempt = 1; !isSettled(); attempt++) {
      await until(() => starts().length > attempt || isSettled());
      if (!isSettled())
        cluster.streams[attempt].respond({ created: true, canceled: true, watchId: -1n, cancelReason });
    }
    if (!isResumed) return expect(next(watcher)).rejects.toMatchObject({ row });
    await until(() => proxy.broadcasts === 1);
    expect(new Set(starts())).toEqual(new Set([0n, 61n]));
    expect(watcher.isClosed).toBe(false);
  },
);

test("a write between the caller's request and the proxy's own watch is not missed", async () => {
  const watcher = caller.watch.create("k");
  await until(() => starts().length === 1);
  const header = { revision: 61n };
  cluster.streams[0].respond({ created: true, watchId: 0n, header });
  await until(() => starts().length === 2);
  expect(starts()).toEqual([0n, 61n]);
  const upstream = cluster.streams.at(-1)!;
  upstream.respond({ created: true, watchId: 1n, header });
  upstream.respond({ watchId: 1n, header, events: [{ kv: { key: Buffer.from("k"), modRevision: 61n } }] });
  expect((await next(watcher)).value).toMatchObject({ events: [{ kv: { modRevision: 61 } }] });
});

test("a progress request that the cluster ignores is sent again", async () => {
  const watcher = caller.watch.create("k", { createdNotify: true });
  await until(() => starts().length === 1);
  const [upstream] = cluster.streams;
  upstream.respond({ created: true, watchId: 0n, header: { revision } });
  await next(watcher);
  caller.watch.requestProgress();
  await until(
    () => upstream.sent.filter(({ requestUnion }) => requestUnion.case === "progressRequest").length === 2,
  );
  upstream.respond({ watchId: -1n, header: { revision } });
  expect((await next(watcher)).value).toMatchObject({ progress: true, header: { revision: 60 } });
});

test("watchers that survive a compaction keep sharing their watch", async () => {
  const early = caller.watch.create("k", { startRevision: 5 });
  await until(() => starts().length === 1);
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision } });
  const late = caller.watch.create("k", { startRevision: 55 });
  await until(() => proxy.watchers === 2);
  cluster.streams[0].respond({ watchId: 0n, canceled: true, compactRevision: 50n, header: { revision } });
  await expect(next(early)).rejects.toMatchObject({ row: ErrCompacted });
  await until(() => starts().includes(55n));
  expect([late.isClosed, proxy.broadcasts]).toEqual([false, 1]);
});

test("a response in flight does not bring back a watcher that has left its broadcasts", async () => {
  const header = Object.assign(new ResponseHeader(), { revision: 60 });
  const response = (...revisions: number[]): WatchResponse => ({
    header,
    events: revisions.map((modRevision) => ({ kv: { modRevision } }) as WatchResponse["events"][number]),
    created: revisions.length === 0,
    progress: false,
  });
  let more = (): void => {};
  const responses = [[response()], [response(), response(9), response(10)]];
  async function* answers(): AsyncGenerator<WatchResponse, void> {
    const isFirst = responses.length === 2;
    yield* responses.shift()!;
    if (!isFirst) return;
    await new Promise<void>((resolve) => {
      more = resolve;
    });
    yield response(10);
    yield response(11);
  }
  const watch = { create: () => Object.assign(answers(), { close: () => {} }) };
  const subject = { key: Buffer.from("k"), rangeEnd: new Uint8Array(0), metadata: {} };
  const topic = new Topic({ watch } as unknown as Client, subject, () => {});
  const seen: string[] = [];
  const listener = (name: string, nextRevision: number, isSlow: boolean): ProxyWatcher => {
    const self = {
      nextRevision,
      onEstablished: () => {},
      onEvents: ({ events }: WatchResponse) => {
        seen.push(`${name} ${events[0].kv.modRevision}`);
        if (isSlow && events[0].kv.modRevision === 10) topic.leave(self);
      },
    } as unknown as ProxyWatcher;
    return self;
  };
  topic.join(listener("fast", 10, false));
  await new Promise(setImmediate);
  topic.join(listener("slow", 5, true));
  await new Promise(setImmediate);
  more();
  await new Promise(setImmediate);
  expect(seen).toEqual(["slow 9", "fast 10", "slow 10", "fast 11"]);
});

test("many large revisions in one response of the cluster reach the caller apart, each of them whole", async () => {
  const watcher = caller.watch.create("k");
  await until(() => starts().length === 1);
  const kv = { key: Buffer.from("k"), value: Buffer.alloc(400_000) };
  const expected = [[61, 62], [63, 63, 63], [64], [65, 65]];
  const events = expected.flat().map((main) => ({ kv: { ...kv, modRevision: BigInt(main) } }));
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision } });
  cluster.streams[0].respond({ watchId: 0n, header: { revision: 65n }, events });
  const seen: number[][] = [];
  for await (const response of watcher) {
    seen.push(response.events.map((event) => event.kv.modRevision));
    if (seen.flat().length === events.length) break;
  }
  expect(seen).toEqual(expected);
});

test("the watches that a caller requests together are created at the cluster together, and once each", async () => {
  const watchers = ["a", "b", "c"].map((key) => caller.watch.create(key, { createdNotify: true }));
  await until(() => starts().length === 3);
  for (const watchId of [0n, 1n, 2n])
    cluster.streams[0].respond({ created: true, watchId, header: { revision } });
  for (const watcher of watchers) expect((await next(watcher)).value).toMatchObject({ created: true });
  expect([starts().length, proxy.broadcasts]).toEqual([3, 3]);
  caller.close();
  await until(() => proxy.broadcasts === 0);
});

/** Returns the watchers of "a" and "b". The second is confirmed, but has yet to get its own upstream watch. */
async function confirmAheadOfUpstream(): Promise<Watcher[]> {
  let release = (_answer: Uint8Array): void => {};
  cluster.handler = () => {
    cluster.handler = answerRange;
    return new Promise((resolve) => {
      release = resolve;
    });
  };
  const watchers = ["a", "b"].map((key) => caller.watch.create(key, { createdNotify: true }));
  await until(() => starts().length === 1);
  const header = { revision };
  cluster.streams[0].respond({ created: true, watchId: 0n, header });
  const events = [{ kv: { key: Buffer.from("b"), modRevision: 61n } }];
  cluster.streams[0].respond({ watchId: 0n, header, events });
  await until(() => proxy.broadcasts === 0);
  release(answerRange());
  await until(() => starts().length === 2);
  cluster.streams.at(-1)!.respond({ created: true, watchId: 1n, header });
  expect((await next(watchers[1])).value).toMatchObject({ created: true });
  await until(() => starts().length === 3);
  return watchers;
}

test("a watch whose events arrive before its turn is confirmed without another round trip, and still gets them", async () => {
  await confirmAheadOfUpstream();
  expect(starts()).toEqual([0n, 0n, 0n]);
});

test("a confirmed watcher that the cluster then rejects at a limit is canceled as compacted, which every client reports", async () => {
  const [other, rejected] = await confirmAheadOfUpstream();
  const cancelReason = "rpc error: code = ResourceExhausted desc = etcdserver: client a holds too much";
  cluster.streams.at(-1)!.respond({ created: true, canceled: true, watchId: -1n, cancelReason });
  await expect(next(rejected)).rejects.toMatchObject({ row: ErrCompacted, compactRevision: 61 });
  expect([other.isClosed, proxy.watchers]).toEqual([false, 1]);
});
