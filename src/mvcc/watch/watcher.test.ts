// Tests the keys and groups of watchers, and when a stream's queue is full or drained.

import { expect, test } from "vitest";
import { printable, utf8 } from "#base";
import { specOf } from "../testing/test-hub.js";
import { Receiver } from "./queue.js";
import { progressResponse } from "./response.js";
import { BaseStream, intervalOf, WatchedRange, Watcher, WatcherGroup, type WatchSpec } from "./watcher.js";

const streamOf = (responsesMax: number, bytesMax: number) =>
  new BaseStream(() => {}, 0, 1000, responsesMax, bytesMax);

function watcherOf(fields: Partial<WatchSpec> = {}): Watcher {
  const spec = specOf("k", fields);
  return new Watcher(streamOf(1, 1), 7n, intervalOf(spec.key, spec.rangeEnd), 1, spec, 1);
}

test.each(["", "\0", "\0\x01", "z"])("an interval gives back the range end %j of its request", (end) => {
  expect(printable(intervalOf(utf8("\0"), utf8(end)).rangeEnd)).toBe(printable(utf8(end)));
});

test("each combination of filters and prev_kv is a variant of its own", () => {
  const variants = [0, 1, 2, 3, 4, 5, 6, 7].map((bits) => {
    const flags = { prevKv: bits % 2 === 1, noPut: bits % 4 >= 2, noDelete: bits >= 4 };
    const { variant, prevKv, noPut, noDelete } = watcherOf(flags);
    expect({ prevKv, noPut, noDelete }).toEqual(flags);
    return variant;
  });
  expect(variants.sort()).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
});

test("a group counts its watchers that want previous values", () => {
  const group = new WatcherGroup(new WatchedRange());
  const watchers = [false, true, true].map((prevKv) => watcherOf({ prevKv }));
  for (const watcher of watchers) group.add(watcher);
  const counts = [group.prevWatchers];
  for (const watcher of watchers) {
    group.remove(watcher);
    counts.push(group.prevWatchers);
  }
  expect(counts).toEqual([2, 2, 1, 0]);
});

test("taking what was never added stops the member", () => {
  const group = new WatcherGroup(new WatchedRange());
  group.discard(2);
  expect(() => group.takeGathered()).toThrow("watcher group has gathered no events");
  expect(() => group.remove(watcherOf())).toThrow("watcher removed from an empty group");
  expect(() => watcherOf().takePending()).toThrow(
    expect.objectContaining({ message: "watcher has gathered no events", fields: { id: 7n } }),
  );
});

test.each([
  ["responses", 4, 1000],
  ["bytes", 100, 4 * 64],
])(
  "a queue is drained up to half of its limit on %s, and full at that limit",
  (_title, responsesMax, bytesMax) => {
    const stream = streamOf(responsesMax, bytesMax);
    const states = [1, 2, 3, 4].map((revision) => {
      stream.push(new Receiver(0n, false), progressResponse(revision));
      return stream.isDrained ? "drained" : stream.hasRoom ? "has room" : "full";
    });
    expect(states).toEqual(["drained", "drained", "has room", "full"]);
  },
);

test("an empty queue has room, whatever its limits are", () => {
  expect(streamOf(0, 0).hasRoom).toBe(true);
});
