// Tests what follows on the leader from applying a configuration change, and which changes it appends.

import { expect, test } from "vitest";
import {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfChangeV2,
  ConfState,
  Entry,
  EntryType,
  MessageType,
} from "#proto";
import { confChangeEntry } from "./index.js";
import { panicOf, settledLeader } from "./testkit.js";

const { AddNode, RemoveNode, UpdateNode } = ConfChangeType;

test("the removal of the voter that an entry waits for commits it, and the others are told", () => {
  const leader = settledLeader({ confState: new ConfState([1n, 2n], [3n]) });
  leader.propose("x");
  leader.node.applyConfChange(new ConfChange(0n, RemoveNode, 2n));
  expect(leader.work()).toEqual(["1->3 App term=1 log=1/2 commit=2"]);
});

test.each([
  ["ends when its target is removed", 2n, false],
  ["goes on when another member is removed", 3n, true],
])("a leadership transfer %s", (_, removed, isTransferring) => {
  const { node } = settledLeader();
  node.transferLeader(2n);
  node.applyConfChange(new ConfChange(0n, RemoveNode, removed));
  expect(node.isTransferring).toBe(isTransferring);
});

test("a promoted learner keeps its progress, and counts as a voter", () => {
  const leader = settledLeader({ confState: new ConfState([1n], [2n]) });
  leader.node.applyConfChange(new ConfChange(0n, AddNode, 2n));
  expect(leader.progressOf(2n)).toBe("replicate match=1 next=2");
});

test("a change whose member ID the application has set to zero changes nothing", () => {
  const { node } = settledLeader();
  expect(node.applyConfChange(new ConfChange(0n, AddNode, 0n))).toEqual(new ConfState([1n, 2n, 3n]));
});

test("without validation, an impossible change is committed and stops the member", () => {
  const leader = settledLeader({ confState: new ConfState([1n]), disableConfChangeValidation: true });
  leader.node.proposeConfChange(new ConfChange(0n, RemoveNode, 1n));
  expect(panicOf(() => leader.work())).toEqual([
    "impossible configuration change",
    { problem: "removed all voters", configuration: "voters=(1)" },
  ]);
});

test("a joint change without steps enters a joint configuration, instead of leaving one", () => {
  const { node } = settledLeader();
  const state = node.applyConfChange(new ConfChangeV2(ConfChangeTransition.JointExplicit, []));
  expect(state.votersOutgoing).toEqual([1n, 2n, 3n]);
});

test("a change that cannot be decoded is appended as an empty entry", () => {
  const leader = settledLeader({ confState: new ConfState([1n, 2n]) });
  leader.node.proposeEntries([new Entry(0, 0, EntryType.ConfChange, Uint8Array.of(0xff))]);
  expect(leader.work()).toEqual(['1->2 App term=1 log=1/1 commit=1 entries=[1/2 ""]']);
});

test("a change that was checked at the index of the previous change is accepted", () => {
  const leader = settledLeader({ confState: new ConfState([1n]) });
  leader.node.proposeConfChange(new ConfChange(0n, UpdateNode, 1n));
  leader.work();
  leader.node.proposeConfChange(new ConfChange(0n, AddNode, 2n), 2);
  leader.work();
  expect(leader.node.confState().voters).toEqual([1n, 2n]);
});

test("the leader proposes only once to leave a joint configuration, whatever it applies meanwhile", () => {
  const leader = settledLeader();
  const joint = new ConfChangeV2(ConfChangeTransition.JointImplicit, [new ConfChangeSingle(RemoveNode, 3n)]);
  leader.node.proposeEntries([confChangeEntry(joint), new Entry()]);
  leader.work();
  for (const index of [2, 3]) leader.receive(2n, MessageType.AppResp, { index });
  expect([leader.node.commitIndex, leader.node.last.index]).toEqual([3, 4]);
});
