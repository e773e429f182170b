// The main thread waits for a quick disk, and never for long for a slow one.

import { expect, test } from "vitest";
import { SyncPolicy } from "./sync-policy.js";

/** How many of 1000 syncs run on the main thread. @param msOf how long the i-th takes there */
function onMainThread(msOf: (i: number) => number): number {
  const policy = new SyncPolicy(true);
  let count = 0;
  for (let i = 0; i < 1000; i++) {
    if (policy.isQuick) {
      count++;
      policy.observe(msOf(i));
    } else policy.observeThread();
  }
  return count;
}

test("a quick disk of a busy machine keeps all its syncs there", () => {
  expect(onMainThread((i) => (i % 50 < 2 ? 8 : 0.4))).toBe(1000);
});

test("a slow disk is found out soon, and then tried once in a while", () => {
  expect(onMainThread(() => 5)).toBeLessThan(15);
});

test("a disk that stalls gets a thread at once", () => {
  expect(onMainThread((i) => (i < 100 ? 0.4 : 200))).toBeLessThan(100 + 8);
});

test("a disk that is quick again has them back", () => {
  expect(onMainThread((i) => (i < 100 ? 5 : 0.4))).toBeGreaterThan(850);
});
