// Tests when a lack of progress counts as a stall.

import { expect, test } from "vitest";
import { StallWatch } from "./stall-watch.js";

// Each character is a sweep: a digit is the progress so far, and "-" means that none is wanted.
test.each([
  ["from the first second on", 0, "0000", "..!!"],
  ["from the first sweep that wants progress", 50, "0000", "..!!"],
  ["anew after progress", 50, "001111", "....!!"],
  ["anew after a sweep that wants none", 50, "000-000", "..!...!"],
])("a stall of two seconds is measured %s", (_when, firstSecond, sweeps, verdicts) => {
  const watch = new StallWatch(2000);
  const seen = [...sweeps].map((char, i) => watch.isStuck(char !== "-", Number(char) || 0, firstSecond + i));
  expect(seen.map((isStuck) => (isStuck ? "!" : ".")).join("")).toBe(verdicts);
});
