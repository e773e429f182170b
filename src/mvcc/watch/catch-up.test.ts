// Tests that the work of one catch-up slice is bounded, however many watchers a record has.

import { describe, expect, test, vi } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { TestMemory } from "../testing/memory.js";
import { manyKeys, pullAll, specOf, TestHub } from "../testing/test-hub.js";
import { WatchHub } from "./hub.js";
import { CATCH_UP_BYTES, CATCH_UP_RECORDS, CATCH_UP_REVISIONS, CATCH_UP_VISITS } from "./limits.js";
import { WatchStream } from "./stream.js";
import { ModelStore, pullResponse } from "./testkit.js";
import { Watcher } from "./watcher.js";

const FLAGS = { noPut: false, noDelete: false, prevKv: false, progressNotify: false, fragment: false };

/** Returns how many records the first slice reads, after `key` was written CATCH_UP_RECORDS times. */
function recordsInSlice(key: string, ranges: (readonly [string, string])[], value = ""): number {
  const store = new ModelStore();
  for (let i = 0; i < CATCH_UP_RECORDS; i++) store.apply([{ key, value }]);
  const options = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
  const hub = new WatchHub(store, options);
  const stream = new WatchStream(hub, () => {}, 0);
  for (const [from, to] of ranges)
    stream.create({ key: utf8(from), rangeEnd: utf8(to), startRevision: 2, watchId: 0n, ...FLAGS });
  const read = store.readEventsFrom.bind(store);
  let count = 0;
  vi.spyOn(store, "readEventsFrom").mockImplementation((from, visit, sub) =>
    read(from, (...record) => visit(...record) && ++count > 0, sub),
  );
  hub.syncStep(stream);
  return count;
}

test("a slice reads no more records than it can route to overlapping ranges", () => {
  const ranges = Array.from({ length: 2000 }, (_, i) => [`r${i}`, "s"] as const);
  const records = recordsInSlice("rz", ranges);
  expect(records).toBeGreaterThan(0);
  expect(records * ranges.length).toBeLessThan(3 * CATCH_UP_VISITS);
});

test("a slice reads few large values, even if their keys have no watcher", () => {
  const value = "x".repeat(CATCH_UP_BYTES / 128);
  expect(recordsInSlice("other", [["r", "s"]], value)).toBe(128);
});

test.each([
  ["no events", "other", CATCH_UP_RECORDS / 2],
  ["events", "rz", CATCH_UP_REVISIONS],
])("the length of a slice that finds %s", (_title, key, records) => {
  expect(recordsInSlice(key, [["r", "s"]])).toBe(records);
});

test("a replay ends at the revision at which its watcher was created, even if that still lags", () => {
  const store = new ModelStore();
  const put = () => store.apply([{ key: "k", value: "v" }]) ?? expect.unreachable();
  for (let i = 0; i < 20; i++) put();
  const options = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
  const hub = new WatchHub(store, options);
  const stream = new WatchStream(hub, () => {}, 0);
  stream.create({ key: utf8("k"), rangeEnd: utf8(""), startRevision: 2, watchId: 0n, ...FLAGS });
  for (let i = 0; i < 20; i++) hub.onEvents(put());
  const seen = [];
  for (; stream.catchingUp; hub.syncStep(stream, 10)) seen.push(stream.isReplaying);
  expect(seen).toEqual([true, true, false, false]);
});

test("a large revision is read in short steps, and reaches each watcher whole, also one that comes late", () => {
  const store = new ModelStore();
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);
  store.apply(keys.map((key) => ({ key, value: "v" })));
  store.apply(keys.map((key) => ({ key, value: undefined })));
  const options = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
  const hub = new WatchHub(store, options);
  const spec = { key: utf8("k"), rangeEnd: utf8("l"), startRevision: 3, watchId: 0n, ...FLAGS, prevKv: true };
  const stream = new WatchStream(hub, () => {}, 0);
  const lookups = vi.spyOn(store, "previousKv");
  stream.create(spec);
  for (let steps = 0; stream.catchingUp; steps++) {
    if (steps === 3 || steps === 20) stream.create(spec);
    lookups.mockClear();
    hub.syncStep(stream, 10);
    expect(lookups.mock.calls.length).toBeLessThanOrEqual(20);
  }
  const responses = Array.from({ length: 6 }, () => pullResponse(stream)?.events.length);
  expect(responses).toEqual([0, 0, 0, 300, 300, 300]);
});

/** Creates a stream with one watcher for each range end and start revision. */
function watching(store: ModelStore, specs: (readonly [string, number])[], freeBytes = Infinity) {
  const options = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
  const hub = new WatchHub(store, { ...options, memory: new TestMemory(freeBytes), unclaimedBytes: 1000 });
  const streams = specs.map(([end, startRevision]) => {
    const stream = new WatchStream(hub, () => {}, 0);
    stream.create({ key: utf8("k"), rangeEnd: utf8(end), startRevision, watchId: 0n, ...FLAGS });
    pullResponse(stream);
    return stream;
  });
  const catchUp = (): void => {
    for (const stream of streams) while (hub.syncStep(stream));
  };
  return { hub, streams, catchUp };
}

const puts = (length: number) => Array.from({ length }, (_, i) => ({ key: `k${i}`, value: "v" }));

test("the watchers of one range share the events of a large revision, wherever they resume", () => {
  const store = new ModelStore();
  for (let i = 0; i < 10; i++) store.apply(puts(1));
  store.apply(puts(5000));
  const { streams, catchUp } = watching(
    store,
    Array.from({ length: 10 }, (_, i) => ["l", i + 2] as const),
  );
  const taken = vi.spyOn(Watcher.prototype, "takePending");
  catchUp();
  const lists = new Set(taken.mock.results.map(({ value }) => value as unknown[]));
  taken.mockRestore();
  expect([...lists].filter(({ length }) => length >= 5000)).toHaveLength(1);
  for (const [i, stream] of streams.entries())
    expect([pullResponse(stream)?.events.length, pullResponse(stream)?.events.length]).toEqual([
      10 - i,
      5000,
    ]);
});

test.each([
  ["is delivered in steps", Infinity, { canceled: false, events: { length: 1000 } }],
  ["cancels them if it exceeds the free memory", 4 << 20, { canceled: true, compactRevision: 3 }],
])("a revision that very many different ranges watch %s", (_title, freeBytes, response) => {
  const store = new ModelStore();
  const specs = Array.from({ length: 600 }, (_, i) => [`l${i}`, 0] as const);
  const { hub, streams, catchUp } = watching(store, specs, freeBytes);
  hub.onEvents(store.apply(puts(1000))!);
  expect(hub.slowWatchers).toBe(600);
  catchUp();
  expect(pullResponse(streams[599])).toMatchObject(response);
});

test("watchers that resume together at different revisions read their history about twice", () => {
  const store = new ModelStore();
  for (let i = 0; i < 1000; i++) store.apply([{ key: "other", value: "v" }]);
  store.apply(puts(1));
  const { hub, streams } = watching(
    store,
    Array.from({ length: 50 }, (_, i) => ["l", 2 + 20 * i] as const),
  );
  const reads = vi.spyOn(store, "readEventsFrom");
  // Each slice reads 10 records.
  while (hub.slowWatchers > 0) for (const stream of streams) hub.syncStep(stream, 20);
  expect(reads.mock.calls.length).toBeLessThanOrEqual(2 * 101 + streams.length);
  for (const stream of streams) expect(pullResponse(stream)?.events).toHaveLength(1);
});

test("a watcher that is almost synced does not wait for a long replay", () => {
  const store = new ModelStore();
  for (let i = 0; i < 100; i++) store.apply(puts(1));
  const { hub, streams } = watching(store, [
    ["l", 2],
    ["l", 100],
  ]);
  for (let i = 0; i < 2; i++) for (const stream of streams) hub.syncStep(stream, 10);
  expect(streams.map(({ catchingUp }) => catchingUp)).toEqual([true, false]);
});

test("a stream that is paused and resumed at any step of a large revision gets that revision whole", () => {
  const store = new ModelStore();
  store.apply(puts(100));
  for (let steps = 1, isUnderWay = true; isUnderWay; steps++) {
    const { hub, streams } = watching(store, [["l", 2]]);
    const [reading] = streams;
    // This client is paused because it has not read the response that confirms its watcher.
    const paused = Object.assign(new WatchStream(hub, () => {}, 0), { blockedSinceMs: 0 });
    paused.create({ key: utf8("k"), rangeEnd: utf8("m"), startRevision: 2, watchId: 0n, ...FLAGS });
    for (let i = 0; i < steps; i++) isUnderWay = hub.syncStep(reading, 10);
    hub.releaseUnread();
    expect(pullResponse(paused)?.created).toBe(true);
    for (const stream of [reading, paused]) while (hub.syncStep(stream, 10));
    for (const stream of [reading, paused])
      expect([pullResponse(stream)?.events.length, pullResponse(stream)]).toEqual([100, undefined]);
  }
});

test("a new watcher does not wait for the rest of a large revision whose watchers have gone", () => {
  const store = new ModelStore();
  store.apply(puts(100));
  store.apply(puts(1));
  const { hub, streams } = watching(store, [["l", 2]]);
  hub.syncStep(streams[0], 10);
  streams[0].close();
  const stream = new WatchStream(hub, () => {}, 0);
  stream.create({ key: utf8("k"), rangeEnd: utf8("l"), startRevision: 3, watchId: 0n, ...FLAGS });
  expect(hub.syncStep(stream, 10)).toBe(false);
});

/** Returns a hub in which each of these lists of keys was put in one revision. */
function hubAfter(revisions: readonly Iterable<string>[], options = {}, valueBytes = 0): TestHub {
  const kit = new TestHub(options);
  for (const keys of revisions) kit.put(keys, valueBytes);
  return kit;
}

/** Where `stepsOf` gives up on a stream that makes no progress. */
const STEPS_MAX = 100;

/** Catches up, and returns the number of steps. */
function stepsOf({ hub }: TestHub, stream: WatchStream, records?: number): number {
  let steps = 1;
  while (hub.syncStep(stream, records) && steps < STEPS_MAX) steps++;
  return steps;
}

const FROM_2 = { startRevision: 2 };

test("a stream is announced once when it begins to catch up, and not for a compacted watcher", () => {
  const kit = hubAfter(["k", "k"]);
  kit.store.compact(3);
  const stream = Object.assign(kit.watch("k"), { onCatchingUp: vi.fn() });
  const announced = [2, 3, 3].map((startRevision) => {
    stream.create(specOf("k", { startRevision }));
    return stream.onCatchingUp.mock.calls.length;
  });
  expect(announced).toEqual([0, 1, 1]);
});

test("a stream that fills up is paused, and its other watchers keep their place", () => {
  const kit = hubAfter(["k"], { queueResponsesMax: 2 });
  const stream = kit.watch("k", FROM_2, 3);
  const reads = vi.spyOn(kit.store, "readEventsFrom");
  expect([stepsOf(kit, stream), stepsOf(kit, stream), reads.mock.calls.length]).toEqual([1, 1, 1]);
  expect([stream.queued, kit.hub.slowWatchers, kit.read(stream)]).toEqual([2, 1, ["2", "2", "2"]]);
});

test("a stream that a slice has filled exactly is paused before the next one", () => {
  const kit = hubAfter(["k", "k"], { queueResponsesMax: 1 });
  const stream = kit.watch("k", FROM_2);
  expect([kit.hub.syncStep(stream, 1), kit.hub.slowWatchers]).toEqual([false, 1]);
});

test("every second slice of a stream serves the oldest cursor that is not compacted", () => {
  const kit = hubAfter(Array(9).fill("k"));
  const [compacted, oldest, own] = [2, 3, 7].map((startRevision) => kit.watch("k", { startRevision }));
  kit.store.compact(3);
  for (let i = 0; i < 3; i++) kit.hub.syncStep(own, 1);
  expect([compacted, oldest, own].map(pullAll)).toEqual([[], ["3"], ["7", "8"]]);
});

test("watchers that get the same events from history share a response, and count as not idle", () => {
  const kit = hubAfter(["k", "k"]);
  const streams = ["k", "k-l"].map((keys) => kit.watch(keys, { ...FROM_2, progressNotify: true }));
  kit.hub.syncStep(streams[0]);
  kit.hub.tick(2000);
  expect([streams[0].queuedBytes, streams[0].proportionalBytes]).toEqual([94, 47]);
  expect(streams.map(pullAll)).toEqual([["2 3"], ["2 3"]]);
});

test.each([
  [true, 300, ["2 3 ...", "4"]],
  [true, 301, ["2 3", "4"]],
  [false, 300, ["2 3", "4"]],
])(
  "a batch is left to fragments only if those fit into a response of 300 bytes: %s, %i",
  (fragment, fragmentBytes, responses) => {
    const kit = hubAfter(["k", "k", "k"], { queueBytesMax: 800, fragmentBytes }, 100);
    expect(kit.read(kit.watch("k", { ...FROM_2, fragment }))).toEqual(responses);
  },
);

describe("a slice", () => {
  test("ends with the record that uses up half of a queue's bytes", () => {
    const kit = hubAfter(["z", "z", "k"], { queueBytesMax: 4 * 11 });
    expect(stepsOf(kit, kit.watch("k", FROM_2))).toBe(2);
  });

  test("ends with the revision whose previous values exceed half of a queue's bytes", () => {
    const kit = hubAfter(["abc"], { queueBytesMax: 2 * 111 }, 100);
    for (const key of "abc") kit.delete(key);
    const stream = kit.watch("a-z", { startRevision: 3, prevKv: true });
    kit.hub.syncStep(stream);
    expect(pullAll(stream)).toEqual(["3", "4"]);
  });

  test.each([
    ["visits of watchers", 1],
    ["matches with ranges", 500],
  ])("ends with the revision that exceeds its %s", (_title, ranges) => {
    const kit = hubAfter(Array(90).fill("k"));
    const stream = kit.watch("k-l", FROM_2, 501 - ranges);
    for (let i = 1; i < ranges; i++) stream.create(specOf(`k-l${i}`, FROM_2));
    kit.hub.syncStep(stream, 10_000);
    expect(stream.pendingEvents).toBe(CATCH_UP_VISITS + 500);
  });

  test("counts only revisions with events toward its limit on revisions", () => {
    const kit = hubAfter(["k", ...Array(CATCH_UP_REVISIONS + 1).fill("z")]);
    expect(stepsOf(kit, kit.watch("k", FROM_2), 2 * CATCH_UP_REVISIONS)).toBe(1);
  });

  test("does not read a revision that the hub has not seen yet", () => {
    const kit = hubAfter(["k"]);
    kit.batch("k");
    expect(kit.read(kit.watch("k", FROM_2))).toEqual(["2"]);
  });

  test("leaves a large revision to the next one if it has earlier events", () => {
    const kit = hubAfter(["k", manyKeys(30)]);
    const stream = kit.watch("k-l", FROM_2);
    kit.hub.syncStep(stream, 10);
    expect([pullAll(stream), kit.read(stream)]).toEqual([["2"], ["3x30"]]);
  });
});

describe("a large revision", () => {
  test.each([
    ["is read, and then routed, in steps of twice a slice's records", 101, 1, 10, 11],
    ["is charged one more record for each 16 ranges that an event matches", 20, 16, 10, 2],
  ])("%s", (_title, events, ranges, records, steps) => {
    const kit = hubAfter([manyKeys(events)]);
    const [stream] = Array.from({ length: ranges }, (_, i) => kit.watch(`k-l${i}`, FROM_2));
    expect(stepsOf(kit, stream, records)).toBe(steps);
  });

  test("takes a step for twice a slice's visits of watchers", () => {
    const kit = hubAfter([manyKeys(322)]);
    expect(stepsOf(kit, kit.watch("k-l", FROM_2, 500))).toBe(2);
  });

  test("takes a step for twice a slice's bytes of previous values", () => {
    const kit = hubAfter(["abcdefgh"], { queueBytesMax: 2 * 111 }, 100);
    kit.delete("abcdefgh");
    expect(stepsOf(kit, kit.watch("a-z", { startRevision: 3, prevKv: true }))).toBe(3);
  });

  test.each([
    ["goes on after a compaction at its revision", 2, 9, ["2x100"]],
    ["is abandoned after a compaction beyond it", 3, 1, ["compacted 3"]],
  ])("%s", (_title, compacted, steps, responses) => {
    const kit = hubAfter([manyKeys(100), "z"]);
    const [first, second] = [kit.watch("k-l", FROM_2), kit.watch("z", { startRevision: 3 })];
    kit.hub.syncStep(first, 10);
    kit.store.compact(compacted);
    expect(stepsOf(kit, compacted === 2 ? first : second, 10)).toBe(steps);
    expect(kit.read(first)).toEqual(responses);
  });

  test("goes on where it was when another stream is paused", () => {
    const kit = hubAfter([manyKeys(100)]);
    const [reading, blocked] = [kit.watch("k-l", FROM_2), kit.watch("k-m", FROM_2)];
    for (let i = 0; i < 6; i++) kit.hub.syncStep(reading, 10);
    blocked.refuse("unread");
    blocked.blockedSinceMs = 0;
    kit.hub.releaseUnread();
    pullAll(blocked);
    expect([stepsOf(kit, reading, 10), kit.read(reading), kit.read(blocked)]).toEqual([
      3,
      ["2x100"],
      ["2x100"],
    ]);
  });
});

describe.each([
  ["events", 20, 1, false],
  ["matches", 4, 100, false],
  ["previous values", 4, 1, true],
])("a revision whose %s need a claim", (_title, events, ranges, prevKv) => {
  /** Revision 3 is small, and revision 4 deletes the keys of revision 2. Each range has three watchers. */
  function lagging(memory: TestMemory) {
    const onTooLarge = vi.fn();
    const kit = hubAfter([manyKeys(events), "k"], { memory, unclaimedBytes: 1000, onTooLarge }, 600);
    kit.delete(manyKeys(events));
    const spec = { startRevision: 3, prevKv };
    const [stream] = Array.from({ length: ranges }, (_, i) => kit.watch(`k-l${i}`, spec, 3));
    return { kit, stream, onTooLarge };
  }

  test("waits for a collection", () => {
    const memory = new TestMemory(8 << 20, 8 << 20);
    const { kit, stream } = lagging(memory);
    expect(stepsOf(kit, stream)).toBe(STEPS_MAX);
    memory.collect();
    expect(kit.read(stream).filter((response) => response.endsWith(`4x${events}`))).toHaveLength(3);
  });

  test.each([
    ["at once", 0],
    ["after a collection", 1],
  ])(
    "cancels its watchers after their earlier events if that is denied %s, but no others, and is reported once",
    (_when, garbageBytes) => {
      const memory = new TestMemory(0, garbageBytes);
      const { kit, stream, onTooLarge } = lagging(memory);
      const unaffected = kit.watch("k-l0", { startRevision: 3, noDelete: true });
      if (garbageBytes > 0) {
        expect([stepsOf(kit, stream), onTooLarge.mock.calls]).toEqual([STEPS_MAX, []]);
        memory.collect();
      }
      expect(kit.read(stream)).toEqual(["3", "3", "3", "compacted 5", "compacted 5", "compacted 5"]);
      expect([kit.read(unaffected), onTooLarge.mock.calls]).toEqual([["3"], [[4]]]);
    },
  );
});

test("a watcher gets a revision whole and once, although another one is canceled in the middle of it", () => {
  const kit = hubAfter(["abcd", "x"], { memory: new TestMemory(0), unclaimedBytes: 1000 }, 600);
  kit.delete("abcd");
  const streams = [kit.watch("a-z", { startRevision: 3, prevKv: true })];
  for (const keys of ["a-z", "a-e"]) streams.push(kit.watch(keys, { startRevision: 3, fragment: true }));
  expect(streams.map((stream) => kit.read(stream))).toEqual([["3", "compacted 5"], ["3", "4x4"], ["4x4"]]);
});

test("a watcher whose event comes after a denial is canceled too, instead of missing that event", () => {
  const kit = hubAfter(["abcdefghz"], { memory: new TestMemory(0), unclaimedBytes: 1000 });
  const streams = ["a-y", "z"].map((keys) => kit.watch(keys, FROM_2));
  expect(streams.map((stream) => kit.read(stream))).toEqual([["compacted 3"], ["compacted 3"]]);
});
