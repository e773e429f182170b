// Tests that the deprecated exports still do what applications of earlier releases expect.

import { expect, test } from "vitest";
import { describeStatus, raftBugs, VOTE_RESULT_NAMES, VoteResult } from "../index.js";
import { follower, panicOf } from "../testkit.js";

test("a status is formatted as one line", () => {
  const { node } = follower({ terms: [1, 4, 4], commit: 2 });
  expect(describeStatus({ ...node.basicStatus(), applied: 1 })).toBe(
    "1 follower term=4 leader=2 commit=2 applied=1 last=3",
  );
});

test("each result of a vote has a name", () => {
  const { Pending, Lost, Won } = VoteResult;
  expect([Pending, Lost, Won].map((result) => VOTE_RESULT_NAMES[result])).toEqual(["pending", "lost", "won"]);
});

test("no bug is planted, and an attempt to plant one names the command that does it today", () => {
  const name = "learnerCounted";
  const command = "`npm run sim -- --mutation NAME` in the sources builds a bug in";
  expect([raftBugs.mutations[name], raftBugs.explanations[name]]).toEqual([false, command]);
  expect([panicOf(() => raftBugs.plant(name, false)), panicOf(() => raftBugs.plant(name))]).toEqual([
    undefined,
    [`bugs can no longer be planted here: ${command}`, { name }],
  ]);
});
