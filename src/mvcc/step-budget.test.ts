// Tests when the step of a write ends.

import { expect, test } from "vitest";
import { StepBudget } from "./step-budget.js";

test("a step ends with the key that uses up its budget, and the next step starts afresh", () => {
  const budget = new StepBudget();
  budget.reset();
  expect([1023, 1, 2000, 1000].map((keys) => budget.spend(keys))).toEqual([false, true, true, false]);
  expect(budget.left).toBe(24);
});

test("each whole KiB of stored bytes counts as one key", () => {
  const budget = new StepBudget(() => 10);
  budget.reset();
  for (const bytes of [1023, 3 * 1024]) budget.addBytes(bytes);
  expect(budget.left).toBe(7);
});
