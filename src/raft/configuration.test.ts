// Tests the invariants of a configuration. confchange.test.ts shows that no accepted change violates them.

import { expect, test } from "vitest";
import { ConfState } from "#proto";
import { Configuration } from "./configuration.js";
import { PlayedNode, panicOf } from "./testkit.js";

test.each([
  ["a is both voter and learner", new ConfState([10n], [10n])],
  ["a is both voter and learner", new ConfState([1n], [10n], [10n])],
  ["a is to become learner, but no outgoing voter", new ConfState([1n], [], [2n], [10n])],
  ["autoLeave outside a joint configuration", new ConfState([1n], [], [], [], true)],
  [undefined, new ConfState([1n], [2n], [10n], [10n], true)],
])("the problem of a stored configuration is named: %s", (problem, state) => {
  expect(Configuration.fromConfState(state).problem()).toBe(problem);
});

test("a member does not start with an invalid configuration", () => {
  expect(panicOf(() => new PlayedNode({ confState: new ConfState([1n], [1n]) }))).toEqual([
    "invalid configuration",
    { problem: "1 is both voter and learner", to: "voters=(1) learners=(1)" },
  ]);
});

test("the members are the voters of both sets and the learners, in ascending order", () => {
  const configuration = Configuration.fromConfState(new ConfState([10n, 3n], [2n], [3n, 1n]));
  expect(configuration.memberIds()).toEqual([1n, 2n, 3n, 10n]);
});

test("the empty configuration has no members, and no change in progress", () => {
  expect(Configuration.EMPTY.toConfState()).toEqual(new ConfState());
});
