// Tests that the work of one catch-up slice is bounded, however many watchers a record has.

import { expect, test, vi } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { WatchHub } from "./hub.js";
import { CATCH_UP_RECORDS, CATCH_UP_VISITS } from "./limits.js";
import { WatchStream } from "./stream.js";
import { ModelStore } from "./testkit.js";
import { WatcherIndex } from "./watcher-index.js";

test("a slice reads no more records than it can route to overlapping ranges", () => {
  const RANGES = 2000;
  const store = new ModelStore();
  for (let i = 0; i < CATCH_UP_RECORDS; i++) store.apply([{ key: "rz", value: "" }]);
  const options = { random: new SeededRandom(1), fragmentBytes: 1 << 20, progressIntervalMs: 1000 };
  const hub = new WatchHub(store, options);
  const stream = new WatchStream(hub, () => {}, 0);
  const flags = { noPut: false, noDelete: false, prevKv: false, progressNotify: false, fragment: false };
  for (let i = 0; i < RANGES; i++)
    stream.create({ key: utf8(`r${i}`), rangeEnd: utf8("s"), startRevision: 2, watchId: 0n, ...flags });
  const collect = vi.spyOn(WatcherIndex.prototype, "collect");
  hub.syncStep(stream);
  const lookups = collect.mock.calls.length;
  collect.mockRestore();
  expect(lookups).toBeGreaterThan(0);
  expect(lookups * RANGES).toBeLessThan(3 * CATCH_UP_VISITS);
});
