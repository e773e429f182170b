import { expect, onTestFinished, test } from "vitest";
import { SILENT } from "#base";
import { Client, op } from "#client";
import { planMemory } from "#config";
import type { RpcServer } from "#rpc";
import { ManualClock } from "#testing";
import { Etcd } from "./etcd.js";
import { MemoryGuard } from "./memory-guard.js";

const MIB = 1024 * 1024;

/** Starts a guard over a model of a process. Closing connections frees `output`, but not `fixed`. */
function guarded(limitMib = 256, heapLimitMib = Number.POSITIVE_INFINITY, requestMib = 2) {
  const heap = {
    fixed: 20 * MIB,
    resident: 250 * MIB,
    anonymous: 0,
    output: 0,
    garbage: 0,
    collections: 0,
    closed: 0,
  };
  const store = { keyCount: 0, indexBytes: 0, untouchedIndexBytes: 0 };
  const warnings: string[] = [];
  const clock = new ManualClock();
  const plan = planMemory(limitMib * MIB, requestMib * MIB);
  const limit = {
    bytes: limitMib * MIB,
    used: () => heap.fixed + heap.output + heap.garbage,
    resident: () => heap.resident,
    anonymous: () => heap.anonymous,
    heapFill: () => (heap.fixed + heap.output + heap.garbage) / (heapLimitMib * MIB),
    collect: () => {
      heap.collections++;
      heap.garbage = 0;
    },
  };
  const shed = (bytes: number, _streamBytesMin: number, sparedBytes: number): number => {
    if (sparedBytes > MIB && heap.output <= sparedBytes) return 0;
    const freed = Math.min(bytes, heap.output);
    heap.output -= freed;
    heap.garbage += freed;
    heap.closed += Math.ceil(freed / MIB);
    return Math.ceil(freed / MIB);
  };
  const warn = (message: string, fields?: Readonly<Record<string, unknown>>): void =>
    void warnings.push(`${message}: ${fields?.["remedy"]}`);
  const logger = Object.assign(Object.create(SILENT), { warn });
  const counters = { bytesRead: 0, messageBytesSent: 0 };
  const member = { store, connections: { members: { size: 0 }, counters, shed } };
  const guard = new MemoryGuard(limit, plan, member, clock, logger);
  guard.start();
  return { heap, store, warnings, clock, plan, guard, counters };
}

test("collects garbage only above the plan, and closes no connection if that is enough", () => {
  const { heap, warnings, clock, plan } = guarded();
  heap.output = 10 * MIB;
  clock.advance(1000);
  expect(heap.collections).toBe(0);
  heap.garbage = plan.collectAtBytes;
  clock.advance(1000);
  expect([heap.collections, heap.output, warnings]).toEqual([1, 10 * MIB, []]);
});

test.each([
  [1024, 536],
  [8192, 2144],
])("at a limit of %i MiB, closes connections before V8's heap reaches %i MiB", (limitMib, heapLimitMib) => {
  const { heap, clock } = guarded(limitMib, heapLimitMib);
  [heap.output, heap.garbage] = [0.75 * heapLimitMib * MIB, 0.15 * heapLimitMib * MIB];
  clock.advance(1000);
  expect([heap.collections, heap.closed]).toEqual([1, 0]);
  heap.output = 0.85 * heapLimitMib * MIB;
  clock.advance(1000);
  expect(heap.output).toBeLessThan(0.75 * heapLimitMib * MIB);
});

test.each([
  ["is kept while half of the limit is free", 130, 500, 8],
  ["is dropped close to the limit", 210, 500, 0],
  ["is dropped close to V8's heap limit", 130, 130, 0],
  ["is dropped if the free memory is unknown", 0, 500, 0],
])("when the keys fill the plan, a response %s", (_, anonymousMib, heapLimitMib, keptMib) => {
  const { heap, clock } = guarded(256, heapLimitMib);
  [heap.fixed, heap.output, heap.anonymous] = [90 * MIB, 8 * MIB, anonymousMib * MIB];
  clock.advance(1000);
  expect(heap.output).toBe(keptMib * MIB);
});

test("closes no connection for memory that the key index has not touched", () => {
  const { heap, store, clock } = guarded();
  [heap.fixed, heap.output, heap.garbage] = [90 * MIB, 10 * MIB, 40 * MIB];
  store.untouchedIndexBytes = 30 * MIB;
  clock.advance(1000);
  expect([heap.collections, heap.closed]).toEqual([1, 0]);
});

test("memory is short only while a collection cannot free it", () => {
  const { heap, clock, guard } = guarded();
  heap.garbage = 100 * MIB;
  expect(guard.isShort()).toBe(false);
  heap.fixed = 100 * MIB;
  clock.advance(1000);
  expect(guard.isShort()).toBe(true);
  heap.fixed = 20 * MIB;
  expect(guard.isShort()).toBe(false);
});

test("sheds only as much output as necessary", () => {
  const { heap, warnings, clock, plan } = guarded();
  heap.output = 150 * MIB;
  clock.advance(1000);
  expect(heap.fixed + heap.output + heap.garbage).toBeLessThan(plan.shedAtBytes);
  expect(heap.output).toBeGreaterThan(40 * MIB);
  expect(warnings).toEqual([expect.stringContaining("close to the memory limit")]);
});

test("memory that cannot be freed lowers what a transaction may copy, and garbage does not", () => {
  const { heap, clock, plan, guard } = guarded();
  heap.garbage = 100 * MIB;
  expect(guard.copyRoom(15 * MIB)).toBe(plan.writeCopyBytes);
  heap.fixed = plan.shedAtBytes + 40 * MIB;
  clock.advance(1000);
  expect(guard.copyRoom(15 * MIB)).toBe(plan.writeCopyBytes - 10 * MIB);
  expect(heap.collections).toBe(2);
  heap.fixed = 1000 * MIB;
  expect(guard.copyRoom(MIB)).toBe(plan.wholeResponseBytes);
  [heap.fixed, heap.garbage] = [20 * MIB, 100 * MIB];
  clock.standStill(1000);
  expect(guard.copyRoom(15 * MIB)).toBe(plan.writeCopyBytes);
});

test("buffers that are not resident do not lower what a transaction may copy", () => {
  const { heap, guard } = guarded();
  heap.fixed = 150 * MIB;
  expect(guard.copyRoom(15 * MIB)).toBe(MIB);
  heap.resident = 170 * MIB;
  expect(guard.copyRoom(15 * MIB)).toBe(15 * MIB);
});

test("does not keep collecting when nothing can be freed", () => {
  const { heap, clock } = guarded();
  heap.fixed = 150 * MIB;
  clock.advance(10_000);
  expect(heap.collections).toBe(1);
  heap.garbage = 20 * MIB;
  clock.advance(1000);
  expect(heap.collections).toBe(2);
});

test("backs off from closing connections while that frees next to nothing, unless the use grows", () => {
  const { heap, clock, warnings } = guarded();
  heap.fixed = 100 * MIB;
  // A client reconnects at once, and there is always garbage.
  const runFor = (seconds: number, outputBytes: number): number => {
    heap.closed = 0;
    for (let i = 0; i < seconds; i++) {
      Object.assign(heap, { output: outputBytes, garbage: 20 * MIB });
      clock.advance(1000);
    }
    return heap.closed;
  };
  expect(runFor(100, 100_000)).toBe(4);
  expect(runFor(100, 100_000)).toBe(1);
  expect(warnings.filter((warning) => warning.includes("did not lower"))).toHaveLength(5);
  expect(runFor(1, 20 * MIB)).toBe(20);
});

test("warns once about a limit that is too low for the keys, and names a sufficient one", () => {
  const { store, warnings, clock } = guarded();
  store.indexBytes = 80_000_000;
  clock.advance(10_000);
  expect(warnings).toEqual([expect.stringMatching(/too low.*at least 402 MiB$/)]);
  expect(guarded(128).warnings).toEqual([expect.stringMatching(/too low.*at least 256 MiB$/)]);
});

test("warns about a limit that is too low for the largest request", () => {
  const remedy = /at least 576 MiB, or lower --max-request-bytes$/;
  expect(guarded(512, undefined, 10).warnings).toEqual([expect.stringMatching(remedy)]);
  expect(guarded(576, undefined, 10).warnings).toEqual([]);
});

test("does nothing after it was stopped", () => {
  const { heap, clock, guard } = guarded();
  guard.stop();
  heap.garbage = 200 * MIB;
  clock.advance(1000);
  expect(heap.collections).toBe(0);
});

test("sheds output that is built faster than its timer fires", () => {
  const { heap, counters, guard, plan } = guarded();
  for (let i = 0; i < 1000; i++) {
    heap.output += MIB;
    counters.messageBytesSent += MIB;
    guard.afterTraffic();
    expect(heap.fixed + heap.output).toBeLessThan(1.2 * plan.collectAtBytes);
  }
});

test("collects the garbage of input that is read faster than its timer fires", () => {
  const { heap, counters, guard, plan } = guarded();
  for (let i = 0; i < 1000; i++) {
    heap.garbage += MIB;
    counters.bytesRead += MIB;
    guard.afterTraffic();
    expect(heap.fixed + heap.garbage).toBeLessThan(1.2 * plan.collectAtBytes);
  }
});

test("samples in between the responses of one batch of entries", async () => {
  let sentBytes = (): number => 0;
  const samples = [0];
  const used = (): number => {
    samples.push(sentBytes());
    return 0;
  };
  const memoryLimit = { bytes: 256 * MIB, used, collect: () => {} };
  const settings = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };
  const etcd = await Etcd.start(settings, { memory: true, memoryLimit });
  onTestFinished(() => etcd.stop());
  const { rpc } = etcd as unknown as { rpc: RpcServer };
  sentBytes = () => rpc.group.counters.messageBytesSent;
  const client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  onTestFinished(() => client.close());
  await client.kv.put("large", new Uint8Array(MIB));
  const txn = { success: [op.put("small", ""), op.get("large")] };
  await Promise.all(Array.from({ length: 40 }, () => client.kv.txn(txn)));
  used();
  const gaps = samples.slice(1).map((bytes, i) => bytes - samples[i]);
  expect(Math.max(...gaps)).toBeLessThan(11 * MIB);
});
