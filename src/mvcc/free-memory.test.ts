// Tests that responses and the events of a revision may use all memory that is free, wait while garbage is in the
// way, and never change what is written.

import { expect, test, vi } from "vitest";
import { runSteps, SeededRandom, utf8, WireWriter } from "#base";
import { DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from "#proto";
import { GrowingClaim, UNLIMITED_MEMORY } from "./free-memory.js";
import { writeLimits } from "./limits.js";
import { Store } from "./store.js";
import { applyDeleteRange, applyTxn } from "./testing/at-once.js";
import { TestMemory } from "./testing/memory.js";
import { TestBackend } from "./testing/memory-backend.js";
import { TestLeases } from "./testing/session.js";
import { WatchHub, WatchStream } from "./watch/index.js";
import { pullResponse, responseText } from "./watch/testkit.js";

const KEYS = 1000;
const BYTES = KEYS * 20_000;
const RANGE = { key: utf8("k"), rangeEnd: utf8("l") };
const DELETE = Object.assign(new DeleteRangeRequest(), RANGE, { prevKv: true });
const txnOf = (...success: TxnRequest["success"]): TxnRequest => Object.assign(new TxnRequest(), { success });
const keyOf = (i: number, keyBytes = 0): Uint8Array => utf8(`k${i}`.padEnd(keyBytes, "."));

function filledStore(memory: TestMemory, keyBytes = 0): Store {
  const store = new Store(new TestBackend(), {
    leases: new TestLeases(),
    limits: writeLimits(128, 1e6),
    memory,
  });
  store.restore();
  const value = new Uint8Array(BYTES / KEYS - keyBytes);
  for (let i = 0; i < KEYS; i++)
    store.applyPut(Object.assign(new PutRequest(), { key: keyOf(i, keyBytes), value }), undefined);
  return store;
}

const LIST = txnOf(Object.assign(new RangeRequest(), RANGE));
const GETS = txnOf(
  ...Array.from({ length: KEYS }, (_, i) => Object.assign(new RangeRequest(), { key: keyOf(i) })),
);
const REQUESTS = [
  ["a delete", (store: Store, out: WireWriter) => store.deleteRange(DELETE, out), 0],
  ["a deleting transaction", (store: Store, out: WireWriter) => store.txn(txnOf(DELETE), out), 0],
  ["a read-only transaction", (store: Store, out: WireWriter) => store.readTxn(LIST, out), KEYS],
] as const;

test.each(REQUESTS)("the response to %s is in memory once", (_title, run, keysLeft) => {
  const store = filledStore(new TestMemory(1.05 * BYTES));
  const out = new WireWriter(16);
  const allocate = vi.spyOn(Buffer, "allocUnsafeSlow");
  const { error } = runSteps(run(store, out));
  const large = allocate.mock.calls.filter(([bytes]) => bytes > BYTES / 4);
  allocate.mockRestore();
  expect([error, large.length, store.keyCount]).toEqual([undefined, 1, keysLeft]);
  expect(out.length).toBeGreaterThan(BYTES);
});

test.each([
  ...REQUESTS,
  ["many gets", (store: Store, out: WireWriter) => store.readTxn(GETS, out), KEYS] as const,
])("without the memory for its response, %s takes effect and fails", (_title, run, keysLeft) => {
  const store = filledStore(new TestMemory(BYTES / 2));
  const out = new WireWriter(16);
  expect([runSteps(run(store, out)).error?.name, out.length, store.keyCount]).toEqual([
    "MessageTooLarge",
    0,
    keysLeft,
  ]);
  expect(runSteps(store.readTxn(txnOf(GETS.success[0]), out)).error).toBeUndefined();
});

test.each(REQUESTS)("%s waits for a collection", (_title, run) => {
  const memory = new TestMemory(2 * BYTES, 1.5 * BYTES);
  const out = new WireWriter(16);
  const steps = run(filledStore(memory), out);
  for (let i = 0; i < 200; i++) expect(steps.next().done).toBe(false);
  expect(out.length).toBeLessThan(0.75 * BYTES);
  memory.collect();
  expect(runSteps(steps).error).toBeUndefined();
  expect(out.length).toBeGreaterThan(BYTES);
});

/** Deletes all keys under a watcher. Their bytes are either in the keys, or in the values, which it asks for. */
function watchedDelete(memory: TestMemory, prevKv: boolean): { hub: WatchHub; stream: WatchStream } {
  const store = filledStore(memory, prevKv ? 0 : BYTES / KEYS);
  const options = { fragmentBytes: 2 ** 20, progressIntervalMs: 600_000, memory };
  const hub = new WatchHub(store, { random: new SeededRandom(1), ...options });
  store.publishTo(hub);
  const stream = new WatchStream(hub, () => {}, 0);
  const flags = { noPut: false, noDelete: false, prevKv, progressNotify: false, fragment: false };
  stream.create({ ...RANGE, ...flags, startRevision: 0, watchId: 0n });
  pullResponse(stream);
  applyDeleteRange(store, DELETE, undefined);
  expect(store.keyCount).toBe(0);
  return { hub, stream };
}

const PLACES = [
  ["previous values", true],
  ["keys", false],
] as const;

test.each(PLACES)("the %s of a watched delete are in memory once", (_title, prevKv) => {
  const { hub, stream } = watchedDelete(new TestMemory(1.05 * BYTES), prevKv);
  const out = new WireWriter(16);
  expect([hub.slowWatchers, stream.prepareStep(), stream.next(out), stream.body.length]).toEqual([
    0,
    false,
    true,
    0,
  ]);
  expect(stream.missingBytes + out.length).toBeGreaterThan(BYTES);
  while (stream.missingBytes > 0) {
    // Releasing the queue of an unread stream must not cut a message short.
    stream.blockedSinceMs = 0;
    hub.releaseUnread();
    out.reset();
    stream.nextPiece(out);
    expect(out.length).toBeLessThan(BYTES / 20);
  }
  expect([stream.missingBytes, hub.pendingEvents, hub.eventsTotal, stream.queued]).toEqual([0, 0, KEYS, 0]);
});

test.each(PLACES)("a watcher waits for a collection that makes room for the %s", (_title, prevKv) => {
  const memory = new TestMemory(2 * BYTES, 1.5 * BYTES);
  const { hub, stream } = watchedDelete(memory, prevKv);
  for (let i = 0; i < 200; i++) expect(hub.syncStep(stream)).toBe(true);
  expect(pullResponse(stream)).toBeUndefined();
  memory.collect();
  while (hub.syncStep(stream));
  expect([hub.pendingEvents, stream.queued]).toEqual([KEYS, 1]);
  expect(stream.queuedBytes).toBeGreaterThan(BYTES);
});

test.each(PLACES)("a watcher is canceled, and gets no part, if the %s do not fit", (_title, prevKv) => {
  const { hub, stream } = watchedDelete(new TestMemory(BYTES / 2), prevKv);
  while (hub.syncStep(stream));
  expect(responseText(pullResponse(stream)!)).toBe(`rev=0 id=0 canceled compact_revision=${KEYS + 3}`);
  expect(pullResponse(stream)).toBeUndefined();
});

test("the largest put and its previous value are sent even if no memory is free", () => {
  const memory = new TestMemory(0);
  const store = filledStore(memory);
  const hub = new WatchHub(store, {
    random: new SeededRandom(1),
    fragmentBytes: 1.1e6,
    progressIntervalMs: 1e6,
    memory,
  });
  store.publishTo(hub);
  const stream = new WatchStream(hub, () => {}, 0);
  const flags = { noPut: false, noDelete: false, prevKv: true, progressNotify: false, fragment: false };
  stream.create({ ...RANGE, ...flags, startRevision: 0, watchId: 0n });
  pullResponse(stream);
  const put = Object.assign(new PutRequest(), { key: RANGE.key, value: new Uint8Array(1e6), prevKv: true });
  for (let i = 0; i < 5; i++) {
    expect(applyTxn(store, txnOf(put, GETS.success[0]), new WireWriter(16)).error).toBeUndefined();
    hub.flush();
    expect(stream.next(new WireWriter(16))).toBe(true);
    expect(hub.eventsTotal).toBe(i + 1);
  }
});

test("a claim asks for memory only beyond its first bytes, and then for a MiB more than it uses", () => {
  const memory = new TestMemory(BYTES);
  const claim = new GrowingClaim(memory, 100);
  const granted = [100, 5, 1 << 20, 1].map((bytes) => {
    claim.use(bytes);
    expect(claim.renew()).toBe("granted");
    return memory.grantedBytes;
  });
  expect(granted).toEqual([0, (1 << 20) + 5, (1 << 20) + 5, (2 << 20) + 6]);
});

test.each([
  ["a denial holds until the claim is reset", 0, "denied", "denied"],
  ["a claim that has met garbage is tried again", 1, "unmeasured", "granted"],
])("%s", (_title, garbageBytes, first, second) => {
  const memory = new TestMemory(0, garbageBytes);
  const claim = new GrowingClaim(memory, 0);
  claim.use(1);
  expect(claim.renew()).toBe(first);
  memory.freeBytes = BYTES;
  expect(claim.renew()).toBe(second);
  claim.reset();
  claim.use(1);
  expect(claim.renew()).toBe("granted");
});

test("without a limit, every claim is granted", () => {
  expect(UNLIMITED_MEMORY.claim(2 ** 50)).toBe("granted");
});
