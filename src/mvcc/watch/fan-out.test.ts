// Tests how many responses one flush queues, and what happens to the events that have to wait in a backlog.

import { describe, expect, test, vi } from "vitest";
import { GrowingClaim, UNLIMITED_MEMORY } from "../free-memory.js";
import { manyKeys, pullAll, TestHub } from "../testing/test-hub.js";
import { FanOut } from "./fan-out.js";
import { FAN_OUT_STEP_EVENTS, GATHERED_BYTES_MAX } from "./limits.js";
import { pullResponse } from "./testkit.js";
import type { WatcherIndex } from "./watcher-index.js";

describe("a flush", () => {
  test.each([
    ["serves groups while its responses last", 4, [2, 2, 1], [2, 2, 0]],
    ["serves a later group that still fits", 4, [2, 3, 2], [2, 0, 2]],
    ["serves a very small group beyond its limit", 512, [512, 1, 2], [512, 1, 0]],
  ])("%s", (_title, stepResponses, watchers, queued) => {
    const kit = new TestHub({ stepResponses });
    const streams = watchers.map((count, i) => kit.watch("abc"[i], {}, count));
    kit.put("abc");
    expect(streams.map((stream) => stream.queued)).toEqual(queued);
  });

  test("counts a response for each segment and each watcher", () => {
    const kit = new TestHub({ stepResponses: 3, responseBytesMax: 1 });
    const stream = kit.watch("k", {}, 2);
    kit.hub.onEvents(kit.batch("k"));
    kit.put("k");
    expect([stream.queued, kit.read(stream)]).toEqual([0, ["2", "2", "3", "3"]]);
  });

  test.each([
    ["more groups than a step has responses, and more than one response of events", "abc", 32, true],
    ["as many groups, and one response of events", "abc", 33, false],
    ["fewer groups", "ab", 1, false],
  ])(
    "comes early only for very many groups with several segments: %s",
    (_title, keys, responseBytesMax, isEarly) => {
      const kit = new TestHub({ stepResponses: 2, responseBytesMax });
      for (const key of keys) kit.watch(key);
      kit.hub.onEvents(kit.batch(`${keys}z`));
      expect(kit.hub.pendingEvents > 0).toBe(isEarly);
    },
  );

  test.each([
    [FAN_OUT_STEP_EVENTS, 0],
    [FAN_OUT_STEP_EVENTS + 1, 1],
  ])("follows at once only on a revision that needs several steps: %i events", (events, queued) => {
    const kit = new TestHub();
    const stream = kit.watch("k-l");
    kit.hub.onEvents(kit.batch(manyKeys(events)));
    expect(stream.queued).toBe(queued);
  });
});

test("a few large values are gathered in steps, and flushed at once", () => {
  const kit = new TestHub();
  const stream = kit.watch("a-z");
  // With its key and revisions, each value is half of what a step gathers.
  const steps = kit.hub.onEventsInSteps(kit.batch("abcd", GATHERED_BYTES_MAX / 2 - 13));
  expect([[...steps].length, stream.queued]).toEqual([1, 1]);
});

test("previous values are looked up only for keys that a watcher with prev_kv watches", () => {
  const kit = new TestHub();
  kit.put("ab");
  kit.watch("a");
  kit.watch("b", { prevKv: true });
  const lookups = vi.spyOn(kit.store, "previousKv");
  kit.put("ab");
  expect(lookups).toHaveBeenCalledTimes(1);
});

test("the previous values of all steps of a revision are claimed together", () => {
  const kit = new TestHub({ memory: { claim: () => "denied" }, unclaimedBytes: 30_000 });
  const keys = manyKeys(FAN_OUT_STEP_EVENTS + 50);
  kit.put(keys, 100);
  const stream = kit.watch("k-l", { prevKv: true });
  kit.delete(keys);
  expect([stream.queued, kit.hub.slowWatchers]).toEqual([0, 1]);
});

describe("a backlog", () => {
  /** Returns a stream with three watchers, whose event of revision 2 waits in a backlog. */
  function withBacklog(options = {}) {
    const kit = new TestHub({ stepResponses: 2, ...options });
    const stream = kit.watch("k", { progressNotify: true }, 3);
    kit.put("k");
    return { kit, hub: kit.hub, stream };
  }

  test("serves its watchers in order, and skips those that were canceled", () => {
    const { hub, stream } = withBacklog();
    stream.cancel(2n);
    for (let i = 0; i < 2; i++) hub.deliverStep(false);
    const ids = Array.from({ length: stream.queued }, () => pullResponse(stream)?.watchId);
    expect([ids, hub.hasBacklog]).toEqual([[2n, 0n, 1n], false]);
  });

  test("sends the events that have waited behind it in shared responses", () => {
    const { kit, stream } = withBacklog({ responseBytesMax: 22 });
    for (let i = 0; i < 3; i++) kit.put("k");
    expect(kit.read(stream)).toEqual(["2", "2", "2", "3 4", "3 4", "3 4", "5", "5", "5"]);
  });

  test("is left to catch-up once more than a queue's worth of events waits", () => {
    const { kit, hub, stream } = withBacklog({ queueBytesMax: 2 * (11 + 184) });
    const [atLast, future] = [5, 6].map((startRevision) => kit.watch("k", { startRevision }));
    const slowWatchers = [3, 4, 5].map(() => {
      kit.put("k");
      return hub.slowWatchers;
    });
    expect([slowWatchers, hub.hasBacklog, future.lagging.size]).toEqual([[0, 0, 4], false, 0]);
    expect([kit.read(stream), kit.read(atLast)]).toEqual([Array(3).fill("2 3 4 5"), ["5"]]);
  });

  test("is freed together with all unread queues, but not with a part of them", () => {
    const { kit, hub, stream } = withBacklog();
    hub.releaseUnread(0, 1);
    expect(hub.hasBacklog).toBe(true);
    hub.releaseUnread();
    expect([hub.hasBacklog, kit.read(stream)]).toEqual([false, ["2", "2", "2"]]);
  });

  test("holds back the periodic progress notifications of its watchers", () => {
    const { hub, stream } = withBacklog();
    hub.tick(2000);
    expect(stream.queued).toBe(0);
  });

  test("does not add later events to a response that a progress request has taken from it", () => {
    const { kit, hub } = withBacklog();
    const asking = kit.watch("k");
    kit.put("k");
    expect(asking.requestProgress()).toBe(false);
    hub.deliverStep(true);
    kit.put("k");
    expect(kit.read(asking)).toEqual(["3", "progress 3", "4"]);
  });

  test("loses and repeats no event if a progress request overflows the queue", () => {
    const { kit, hub } = withBacklog({ responseBytesMax: 1, queueResponsesMax: 1 });
    const asking = kit.watch("k");
    for (let i = 0; i < 3; i++) kit.put("k");
    asking.requestProgress();
    hub.deliverStep(true);
    expect([asking.lagging.size, kit.read(asking)]).toEqual([1, ["3", "4 5"]]);
  });

  test("lets one stream's progress request go ahead in each step", () => {
    const { kit, hub } = withBacklog();
    const streams = [kit.watch("a"), kit.watch("b")];
    for (const stream of streams) stream.requestProgress();
    kit.put("z");
    hub.deliverStep(true);
    expect(streams.map(pullAll)).toEqual([["progress 3"], []]);
  });
});

describe("a key that lies in very many ranges", () => {
  /** Every key has this many matches, with groups that keep no events. */
  function fanOutOf(matches: number, stepResponses: number) {
    const kit = new TestHub();
    const groups = Array(matches).fill({ prevWatchers: 0, gather: () => false });
    const index = { groupsOf: () => groups } as unknown as WatcherIndex;
    const claim = new GrowingClaim(UNLIMITED_MEMORY, 0);
    return { kit, fanOut: new FanOut(kit.hub, kit.hub.catchUp, index, 1000, stepResponses, claim) };
  }

  // An `e` is an event with 50 000 matches, and a `t` is a tick.
  test.each([
    ["may have 250 000 matches in a burst", "eeeee", 49_999, false],
    ["exceeds the burst with the next event, however many ticks came before", "teeeeee", 49_999, true],
    ["may have 50 000 more after each tick", "eeeeete", 49_999, false],
    ["has no such limit if a step has as many responses", "eeeeee", 50_000, false],
  ])("%s", (_title, steps, stepResponses, isFull) => {
    const { kit, fanOut } = fanOutOf(50_000, stepResponses);
    for (const step of steps) {
      if (step === "t") fanOut.tick();
      else fanOut.gather(kit.batch("k"), 0);
    }
    expect(fanOut.isFull).toBe(isFull);
  });

  test("ends a step of its revision beyond 40 000 matches", () => {
    const { kit, fanOut } = fanOutOf(20_000, 20_000);
    expect(fanOut.gather(kit.batch("abcde"), 0)).toBe(3);
  });

  test.each([
    [250_004, 2],
    [250_005, undefined],
  ])(
    "leaves a revision to catch-up beyond 500 000 matches and four for each event: twice %i",
    (matches, next) => {
      const { kit, fanOut } = fanOutOf(matches, matches);
      const batch = kit.batch("ab");
      expect([fanOut.gather(batch, 0), fanOut.gather(batch, 1)]).toEqual([1, next]);
    },
  );
});
