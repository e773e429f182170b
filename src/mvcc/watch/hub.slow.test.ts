// Tests what the hub holds for clients that do not read, and that it handles a large revision in steps.

import { expect, test, vi } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { WatchHub } from "./hub.js";
import { IntervalTree } from "./interval-tree.js";
import {
  ENCODE_STEP_BYTES,
  FAN_OUT_STEP_EVENTS,
  FAN_OUT_STEP_RESPONSES,
  QUEUE_BYTES_MAX,
  UNREAD_MS,
  UNREAD_QUEUES,
} from "./limits.js";
import { WatchStream } from "./stream.js";
import { type DecodedResponse, ModelStore, pullResponse } from "./testkit.js";
import { Watcher } from "./watcher.js";

const FLAGS = { noPut: false, noDelete: false, prevKv: false, progressNotify: false, fragment: false };

function setUp(queueBytesMax = QUEUE_BYTES_MAX) {
  const store = new ModelStore();
  const options = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
  const hub = new WatchHub(store, { ...options, queueBytesMax });
  const watch = (startRevision = 0, flags = {}): WatchStream => {
    const stream = new WatchStream(hub, () => {}, 0);
    stream.create({ key: utf8("k"), rangeEnd: utf8("l"), startRevision, watchId: 0n, ...FLAGS, ...flags });
    pullResponse(stream);
    return stream;
  };
  /** Returns the revisions. */
  const put = (count: number, bytes: number): number[] =>
    Array.from({ length: count }, () => {
      hub.onEvents(store.apply([{ key: "k", value: "v".repeat(bytes) }])!);
      hub.flush();
      return hub.revision;
    });
  const read = (stream: WatchStream): DecodedResponse[] => {
    const responses: DecodedResponse[] = [];
    stream.blockedSinceMs = undefined;
    for (hub.flush(); ; hub.syncStep(stream)) {
      for (let next = pullResponse(stream); next !== undefined; next = pullResponse(stream))
        responses.push(next);
      if (!stream.catchingUp) return responses;
    }
  };
  return { store, hub, watch, put, read };
}

function revisionsOf(responses: DecodedResponse[]): number[] {
  return responses.flatMap(({ events }) => events.map(({ kv }) => kv.mod));
}

test("a live watcher that falls behind gets no response above 4 MiB", () => {
  const { hub, watch, put, read } = setUp();
  const stream = Object.assign(watch(), { blockedSinceMs: 0 });
  hub.releaseUnread();
  const revisions = put(72, 60_000);
  const responses = read(stream);
  expect(revisionsOf(responses)).toEqual(revisions);
  expect(Math.max(...responses.map(({ size }) => size))).toBeLessThan(4 << 20);
});

test("small writes leave the waiting progress requests to the steps of a backlog", () => {
  const { hub, watch, put } = setUp();
  const streams = Array.from({ length: FAN_OUT_STEP_RESPONSES + 1 }, () => watch());
  put(1, 1);
  for (const stream of streams.slice(-10)) stream.requestProgress();
  put(10, 1);
  expect([hub.progressRequests.size, hub.pendingEvents]).toEqual([10, 0]);
  while (hub.hasBacklog) hub.deliverStep(false);
  expect(hub.pendingEvents).toBe(11 * streams.length);
});

test("a key with very many watchers is served in steps, which delay no other watcher", () => {
  const { hub, watch, put, read } = setUp();
  const last = Array.from({ length: FAN_OUT_STEP_RESPONSES + 1 }, () => watch()).at(-1)!;
  const other = watch(0, { rangeEnd: utf8("m") });
  const revisions = put(3, 1);
  expect(revisionsOf(read(other))).toEqual(revisions);
  hub.deliverStep(false);
  expect(hub.pendingEvents).toBe(FAN_OUT_STEP_RESPONSES);
  // The backlog may never end, so each step serves the progress requests of one stream.
  for (const stream of [last, last, other]) stream.requestProgress();
  hub.deliverStep(true);
  expect([last.queued, other.queued]).toEqual([3, 0]);
  hub.deliverStep(true);
  expect([last.queued, other.queued, hub.hasBacklog]).toEqual([3, 1, true]);
  while (hub.hasBacklog) hub.deliverStep(false);
  // The events that have waited share a response, and the progress notification follows them.
  expect(read(last).map(({ events }) => events.length)).toEqual([1, 2, 0]);
});

function withManyRanges(length: number) {
  const kit = setUp();
  return { ...kit, streams: Array.from({ length }, (_, i) => kit.watch(0, { rangeEnd: utf8(`l${i}`) })) };
}

test("different ranges with the same events share a response", () => {
  const { put, streams } = withManyRanges(10);
  put(1, 1000);
  expect(streams[0].proportionalBytes).toBe(Math.round(streams[0].queuedBytes / 10));
});

test("watchers fall behind and catch up without a search for their ranges", () => {
  const { store, hub, read, streams } = withManyRanges(10);
  using searches = vi.spyOn(IntervalTree.prototype, "ensure");
  store.apply([{ key: "k", value: "" }]);
  hub.requeueAll();
  expect(streams.map(read).map(revisionsOf)).toEqual(Array(10).fill([hub.revision]));
  expect([hub.slowWatchers, searches.mock.calls.length]).toEqual([0, 0]);
});

test("a few keys in very many ranges are gathered in steps", () => {
  const { store, hub, read, streams } = withManyRanges(FAN_OUT_STEP_RESPONSES + 1);
  const batch = store.apply(Array.from({ length: 20 }, (_, i) => ({ key: `k${i}`, value: "" })))!;
  expect([...hub.onEventsInSteps(batch)].length).toBeGreaterThan(2);
  expect(read(streams[0])).toMatchObject([{ events: { length: 20 } }]);
});

test.each([true, false])(
  "a burst for very many ranges is left to catch-up unless ticks pass: %s",
  (ticks) => {
    const { store, hub, read, streams, watch } = withManyRanges(FAN_OUT_STEP_RESPONSES + 1);
    watch(0, { key: utf8("k1") });
    for (let i = 0; i < 35; i++) {
      hub.onEvents(store.apply([{ key: "k", value: "" }])!);
      if (ticks) hub.tick(0);
    }
    expect(hub.slowWatchers).toBe(ticks ? 0 : streams.length);
    for (const stream of streams.slice(1)) stream.close();
    expect(revisionsOf(read(streams[0]))).toEqual(store.log.map(({ main }) => main));
  },
);

test("unread streams hold a fixed amount together, and lose no event", () => {
  const { hub, watch, put, read } = setUp(10_000);
  // The first event of each watcher fills its queue, so they share no responses.
  const streams = Array.from({ length: 50 }, (_, i) =>
    Object.assign(watch(hub.revision + 1 + i), { blockedSinceMs: 0 }),
  );
  const held = (): number => streams.reduce((sum, { queuedBytes }) => sum + queuedBytes, 0);
  const revisions = put(55, 10_000);
  hub.tick(0);
  expect(held()).toBeGreaterThan(50 * 10_000);
  hub.tick(UNREAD_MS);
  expect(held()).toBeLessThanOrEqual(UNREAD_QUEUES * 10_000);
  hub.releaseUnread();
  revisions.push(...put(5, 1000));
  expect([held(), hub.pendingEvents]).toEqual([0, 0]);
  for (const [i, stream] of streams.entries()) expect(revisionsOf(read(stream))).toEqual(revisions.slice(i));
});

test("a shared response is divided between the streams that still hold it", () => {
  const { watch, put, read } = setUp();
  const [lagging, reading, closing] = [watch(), watch(), watch()];
  put(20, 1000);
  expect(lagging.proportionalBytes / lagging.queuedBytes).toBeCloseTo(1 / 3, 1);
  read(reading);
  closing.close();
  expect(lagging.proportionalBytes).toBe(lagging.queuedBytes);
});

test("a paused client outlasts a compaction of its queued events", () => {
  const { store, hub, watch, put, read } = setUp();
  const stream = Object.assign(watch(), { blockedSinceMs: 0 });
  const revisions = put(20, 1000);
  hub.tick(100 * UNREAD_MS);
  store.compact(10);
  hub.compacted();
  hub.releaseUnread();
  expect(revisionsOf(read(stream))).toEqual(revisions);
});

test("many paused clients with the same events all outlast a compaction", () => {
  const { store, hub, watch, put, read } = setUp(10_000);
  const streams = Array.from({ length: 30 }, () => Object.assign(watch(), { blockedSinceMs: 0 }));
  const revisions = put(5, 1000);
  hub.tick(UNREAD_MS);
  store.compact(hub.revision);
  hub.compacted();
  for (const stream of streams) expect(revisionsOf(read(stream))).toEqual(revisions);
});

test("a large revision is gathered and encoded in steps, and no watcher sees a part of it", () => {
  const { store, hub, watch, read } = setUp();
  const length = 3 * FAN_OUT_STEP_EVENTS;
  const live = watch();
  const batch = store.apply(Array.from({ length }, (_, i) => ({ key: `k${i}`, value: "v".repeat(40) })))!;
  const latecomers: WatchStream[] = [];
  for (const _ of hub.onEventsInSteps(batch)) {
    live.requestProgress();
    expect(read(live)).toEqual([]);
    latecomers.push(watch(batch.revision), watch(1));
    expect(latecomers.flatMap(read)).toEqual([]);
  }
  expect(latecomers.map(read)).toMatchObject(Array(4).fill([{ events: { length } }]));
  let steps = 1;
  while (live.prepareStep()) steps++;
  const [{ events, size }, ...rest] = read(live);
  expect(steps).toBe(Math.ceil(size / ENCODE_STEP_BYTES));
  expect(events.map(({ kv }) => kv.key)).toEqual(store.log.map(({ key }) => key));
  expect(rest).toMatchObject([{ watchId: -1n, revision: batch.revision }]);
});

test("a revision that is abandoned for a snapshot reaches its watchers once, from history", () => {
  const { store, hub, watch, read } = setUp();
  const length = FAN_OUT_STEP_EVENTS + 1;
  const live = watch();
  const steps = hub.onEventsInSteps(
    store.apply(Array.from({ length }, (_, i) => ({ key: `k${i}`, value: "" })))!,
  );
  expect(steps.next().done).toBe(false);
  steps.return(undefined);
  expect(read(live)).toEqual([]);
  hub.requeueAll();
  expect(read(live)).toMatchObject([{ events: { length } }]);
});

test("large revisions between small ones respect the filters and previous values of each watcher", () => {
  const { store, hub, watch, read } = setUp();
  const length = FAN_OUT_STEP_EVENTS + 1;
  const all = (value?: string) => Array.from({ length }, (_, i) => ({ key: `k${i}`, value }));
  // Two watchers of each kind share a body, whose size must be exact.
  const streams = [{ prevKv: true }, { noPut: true }, { noDelete: true }].map(
    (flags) => [watch(0, flags), watch(0, flags)][0],
  );
  const small = [{ key: "k", value: "v" }];
  for (const changes of [small, all("v"), small, [...all(), ...small]]) hub.onEvents(store.apply(changes)!);
  const responses = streams.map(read);
  expect(responses.map((each) => each.map(({ events }) => events.length))).toEqual([
    [1, length, 1, length + 1],
    [length],
    [1, length, 1, 1],
  ]);
  expect(responses[0][3].events.every(({ prev }) => prev?.value === "v")).toBe(true);
});

test.each([
  ["puts", "v", { noPut: true }, { noDelete: true }],
  ["deletes", undefined, { noDelete: true }, { noPut: true }],
])("a large revision that has only %s is not filtered event by event", (_title, value, without, only) => {
  const { store, hub, watch, read } = setUp();
  const length = FAN_OUT_STEP_EVENTS + 1;
  const all = (value?: string) => Array.from({ length }, (_, i) => ({ key: `k${i}`, value }));
  hub.onEvents(store.apply(all("old"))!);
  const streams = [watch(0, without), watch(0, only)];
  using filterings = vi.spyOn(Watcher.prototype, "wants");
  hub.onEvents(store.apply(all(value))!);
  expect(streams.map(read)).toMatchObject([[], [{ events: { length } }]]);
  expect(filterings.mock.calls.length).toBe(0);
});

test("events are encoded once for several watchers, and need no separate buffer for a single one", () => {
  const { watch, put } = setUp();
  const first = watch();
  put(1, 100);
  pullResponse(first);
  expect(first.body).toHaveLength(0);
  const second = watch();
  put(1, 100);
  for (const stream of [first, second]) pullResponse(stream);
  expect(first.body.length).toBeGreaterThan(100);
  expect(second.body).toBe(first.body);
});
