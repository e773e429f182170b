// Tests the ledger's checks with states and acknowledgements that are written by hand.

import { expect, test } from "vitest";
import { Ledger } from "./ledger.js";

/** @param steps the state in which a member acknowledges its last write, as one letter per write, or "fork" */
function violationsOf(...steps: string[]): string[] {
  const checkers: string[] = [];
  const ledger = new Ledger({ violate: (checker) => checkers.push(checker) });
  ledger.mayRepeat = new Set("r");
  for (const step of steps) {
    if (step === "fork") ledger.mayFork = true;
    else if (ledger.served("m0", undefined, [...step])?.key === step.at(-1))
      ledger.acknowledged("m0", step.at(-1)!);
  }
  return checkers;
}

test.each([
  ["acknowledgements may arrive out of order", ["a", "abc", "ab", "abcd"], []],
  [
    "a write after another cluster's writes is a mixed history",
    ["ab", "fork", "x", "xb"],
    ["mixed histories"],
  ],
  ["a state that skips a write is a mixed history", ["abc", "ac"], ["mixed histories"]],
  ["an empty cluster beside the real one is reported", ["ab", "x"], ["two clusters"]],
  ["an old copy beside the real cluster is reported", ["abc", "ax"], ["two clusters"]],
  ["a write that two leaders have logged may have two predecessors", ["abr", "fork", "arx"], []],
  ["such a write may not have three", ["abr", "fork", "arx", "ry"], ["mixed histories"]],
  ["a restore may drop writes", ["abc", "fork", "ax", "axy"], []],
  ["the cluster from before a restore may not continue", ["abc", "fork", "ax", "abcd"], ["two clusters"]],
])("%s", (_, steps, expected) => {
  expect(violationsOf(...steps)).toEqual(expected);
});
