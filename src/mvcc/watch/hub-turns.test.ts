// Tests what the hub does at each tick and between the steps of a revision, and which queued events it frees.

import { describe, expect, test } from "vitest";
import { manyKeys, pullAll, specOf, TestHub } from "../testing/test-hub.js";
import { FAN_OUT_STEP_EVENTS } from "./limits.js";
import { WatchStream } from "./stream.js";
import { pullResponse } from "./testkit.js";

const NOTIFY = { progressNotify: true };
const panicMatching = (message: string, fields: object) => expect.objectContaining({ message, fields });

test("the hub wants events only while a watcher is synced", () => {
  const kit = new TestHub();
  const stream = kit.watch("k", { startRevision: 1 });
  expect([kit.hub.wantsEvents, kit.read(stream), kit.hub.wantsEvents]).toEqual([false, [], true]);
});

test("a revision whose events were left out reaches its watchers from history", () => {
  const kit = new TestHub();
  const stream = kit.watch("k");
  kit.hub.onEvents({ ...kit.batch("k"), events: [], isPartial: true });
  expect(kit.read(stream)).toEqual(["2"]);
});

test("a previous value of twice the fragment size needs no free memory", () => {
  const kit = new TestHub({ fragmentBytes: 1000, memory: { claim: () => "denied" } });
  const stream = kit.watch("k", { prevKv: true });
  for (let i = 0; i < 2; i++) kit.put("k", 1980);
  expect(pullAll(stream)).toEqual(["2", "3"]);
});

test("a snapshot does not move the cursor of a watcher that lags already", () => {
  const kit = new TestHub();
  kit.put("k");
  const stream = kit.watch("k", { startRevision: 2 });
  kit.batch("k");
  kit.hub.requeueAll();
  expect(kit.read(stream)).toEqual(["2 3"]);
});

test("a revision that is repeated, or a snapshot that goes back, stops the member", () => {
  const kit = new TestHub();
  kit.put("k");
  expect(() => kit.hub.onEvents({ revision: 2, events: [] })).toThrow(
    panicMatching("watch hub was told of a revision out of turn", { revision: 2, current: 2 }),
  );
  kit.store.currentRevision = 1;
  expect(() => kit.hub.requeueAll()).toThrow(
    panicMatching("snapshot is older than what watchers have seen", { current: 1, before: 2 }),
  );
});

describe("periodic progress notifications", () => {
  const random = { uint32: () => 0, below: () => 0, float: () => 0.5 };

  test.each([
    [1000, 1050],
    [10, 105],
  ])(
    "with an interval of %i ms come every %i ms if the jitter is half of its most",
    (progressIntervalMs, periodMs) => {
      const kit = new TestHub({ random, progressIntervalMs });
      const first = kit.watch("k", NOTIFY);
      const second = new WatchStream(kit.hub, () => {}, 1);
      second.create(specOf("k", NOTIFY));
      pullAll(second);
      const queued = [periodMs - 1, periodMs, periodMs + 1, 2 * periodMs].map((nowMs) => {
        kit.hub.tick(nowMs);
        return `${first.queued} ${second.queued}`;
      });
      expect(queued).toEqual(["0 0", "1 0", "1 1", "2 1"]);
    },
  );

  test("go to synced watchers whose start revision has been reached", () => {
    const kit = new TestHub();
    const streams = [2, 3].map((startRevision) => kit.watch("k", { ...NOTIFY, startRevision }));
    kit.put("z");
    streams.push(kit.watch("k", { ...NOTIFY, startRevision: 2 }));
    kit.hub.tick(2000);
    expect(streams.map(pullAll)).toEqual([["progress 2"], [], []]);
  });
});

describe("between the steps of a large revision", () => {
  const EVENTS = FAN_OUT_STEP_EVENTS + 1;

  function gathering() {
    const kit = new TestHub();
    const [live, idle] = [kit.watch("k-l"), kit.watch("z", NOTIFY)];
    const steps = kit.hub.onEventsInSteps(kit.batch(manyKeys(EVENTS)));
    steps.next();
    return { kit, hub: kit.hub, live, idle, steps };
  }

  test("progress notifications wait, and then name that revision", () => {
    const { hub, live, idle, steps } = gathering();
    for (const stream of [live, idle]) stream.requestProgress();
    hub.deliverStep(false);
    hub.tick(2000);
    expect([live.queued, idle.queued, steps.next().done]).toEqual([0, 0, true]);
    expect([live, idle].map(pullAll)).toEqual([[`2x${EVENTS}`, "progress 2"], ["progress 2"]]);
  });

  test("a new watcher has missed a part of it, and reads it from history unless it starts later or is canceled", () => {
    const { kit, hub, steps } = gathering();
    const [late, future, canceled] = [2, 3, 2].map((startRevision) => kit.watch("k-l", { startRevision }));
    canceled.cancel(0n);
    steps.next();
    expect([hub.slowWatchers, hub.watchers]).toEqual([1, 4]);
    expect([late, future, canceled].map((stream) => kit.read(stream))).toEqual([
      [`2x${EVENTS}`],
      [],
      ["canceled"],
    ]);
  });

  test("abandoning it drops its events, and answers progress requests with the revision before", () => {
    const { hub, live, steps } = gathering();
    live.requestProgress();
    steps.return(undefined);
    expect([hub.isGathering, pullAll(live)]).toEqual([false, ["progress 1"]]);
  });

  test("another revision stops the member", () => {
    const { kit } = gathering();
    expect(() => kit.put("k")).toThrow("watch hub was told of a revision out of turn");
  });
});

describe("the queues of blocked streams", () => {
  const blocked = (stream: WatchStream, blockedSinceMs = 0) => Object.assign(stream, { blockedSinceMs });

  // A response costs 79 bytes, and its entry in a queue 32.
  test.each([
    ["abc", 222, [1, 1, 0]],
    ["abc", 221, [1, 0, 0]],
    ["aab", 143, [1, 1, 0]],
  ])("that watch the keys %s are kept while they fit into %i bytes together", (keys, keptBytes, queued) => {
    const kit = new TestHub();
    const streams = Array.from(keys, (key) => blocked(kit.watch(key)));
    kit.put("abc");
    kit.hub.releaseUnread(0, keptBytes);
    expect(streams.map((stream) => stream.queued)).toEqual(queued);
  });

  test("are checked once a second, and freed if they have been blocked for that long", () => {
    const kit = new TestHub({ queueBytesMax: 100 });
    const streams = [blocked(kit.watch("k"), 0), blocked(kit.watch("k"), 1), kit.watch("k")];
    kit.put("k", 1000);
    const queued = [1000, 1999, 2000].map((nowMs) => {
      kit.hub.tick(nowMs);
      return streams.map((stream) => stream.queued).join("");
    });
    expect(queued).toEqual(["011", "011", "001"]);
  });

  test("take no event after they were freed, and get all of them from history once their clients read", () => {
    const kit = new TestHub();
    const stream = blocked(kit.watch("k"));
    stream.create(specOf("z"));
    pullAll(stream);
    for (let i = 0; i < 2; i++) kit.put("k");
    kit.hub.releaseUnread();
    kit.put("z");
    expect([stream.queued, kit.hub.pendingEvents, stream.catchingUp]).toEqual([0, 0, false]);
    expect(kit.read(stream)).toEqual(["2 3", "4"]);
  });

  test("keep control responses, compacted events and the progress notifications that overtake nothing", () => {
    const kit = new TestHub();
    const stream = blocked(kit.watch("k"));
    for (let i = 0; i < 2; i++) {
      kit.put("k");
      stream.requestProgress();
    }
    stream.cancel(0n);
    kit.store.compact(2);
    kit.hub.releaseUnread();
    expect([kit.read(stream), kit.hub.watchers]).toEqual([["2", "progress 2", "canceled"], 0]);
  });

  test("keep the rest of a response whose first fragment was sent", () => {
    const kit = new TestHub({ fragmentBytes: 30 });
    const stream = blocked(kit.watch("k", { fragment: true }));
    kit.put("kk");
    kit.put("k");
    pullResponse(stream);
    kit.hub.releaseUnread();
    expect([pullAll(stream), kit.read(stream)]).toEqual([["2"], ["3"]]);
  });
});
