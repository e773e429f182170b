import { expect, test } from "vitest";
import { NODE_CLOCK } from "#rpc";
import { WriteBudget } from "./write-budget.js";

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("writes beyond the budget start in order, in later turns, once the budget allows", async () => {
  const budget = new WriteBudget(NODE_CLOCK, 10);
  const begun: string[] = [];
  const add = (name: string, keys: number): void => budget.add(keys, () => begun.push(name));

  add("larger than the budget, but alone", 20);
  add("a", 6);
  add("b", 4);
  add("c", 1);
  expect(begun).toEqual(["larger than the budget, but alone"]);
  expect(budget.hasRoom(1)).toBe(false);

  budget.end(20);
  expect(begun).toHaveLength(1);
  await turn();
  expect(begun.slice(1)).toEqual(["a", "b"]);

  budget.end(6);
  await turn();
  expect(begun.slice(3)).toEqual(["c"]);
  expect(budget.hasRoom(5)).toBe(true);
  expect(budget.hasRoom(6)).toBe(false);
});
