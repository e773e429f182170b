// Tests when a member may campaign, and which responses it counts.

import { expect, test } from "vitest";
import { ConfChange, ConfChangeType, ConfState, MessageType, NO_MEMBER, Snapshot } from "#proto";
import { confChangeEntry, Role } from "./index.js";
import { entriesOf, follower, PlayedNode, settledLeader } from "./testkit.js";

const { App, PreVoteResp, Snap, TimeoutNow, VoteResp } = MessageType;

test("a leader that is asked to campaign stays in its term", () => {
  const leader = settledLeader();
  expect([leader.campaign(), leader.node.isLeader, leader.node.term]).toEqual([[], true, 1]);
});

test("a member that abstains asks for pre-votes, but starts no election when it gets them", () => {
  const member = new PlayedNode({ preVote: true });
  member.node.abstain();
  expect(member.campaign()).toEqual(["1->2 PreVote term=1", "1->3 PreVote term=1"]);
  expect(member.receive(2n, PreVoteResp, { term: 1 })).toEqual([]);
  expect(member.node.status()).toMatchObject({ role: Role.Follower, term: 0 });
});

test("a member that abstains declines a leadership transfer, and forgets its leader only when that is silent", () => {
  const member = follower();
  member.node.abstain();
  expect([member.receive(2n, TimeoutNow), member.node.leader]).toEqual([[], 2n]);
  expect([member.tick(10), member.node.leader]).toEqual([[], NO_MEMBER]);
});

test.each([1, 1000])(
  "a member does not campaign before it has applied a committed change, in batches of %i bytes",
  (applyingBytesMax) => {
    const member = follower({ applyingBytesMax });
    const change = confChangeEntry(new ConfChange(0n, ConfChangeType.RemoveNode, 3n));
    const entries = [...entriesOf(1, [1]), Object.assign(change, { term: 1, index: 2 })];
    member.node.setApplyingPaused(true);
    member.receive(2n, App, { entries, commit: 2 });
    expect([member.node.hasPendingConfChange, member.campaign()]).toEqual([true, []]);
    member.node.setApplyingPaused(false);
    member.work();
    expect([member.node.hasPendingConfChange, member.campaign()]).toEqual([
      false,
      ["1->2 Vote term=2 log=1/2"],
    ]);
  },
);

test("entries that a snapshot has replaced contain no pending change", () => {
  const member = follower({ asyncStorageWrites: true });
  member.isHung = true;
  member.receive(2n, Snap, { snapshot: new Snapshot(5, 1, new ConfState([1n, 2n])) });
  expect(member.node.hasPendingConfChange).toBe(false);
});

test("after a restart, an election skips up to `termsSkippedMax` terms, and a leadership transfer none", () => {
  const highest = { uint32: () => 0, float: () => 0, below: (limit: number) => limit - 1 };
  const [elected, chosen] = [1, 2].map(() => follower({ terms: [5], termsSkippedMax: 100, random: highest }));
  elected.campaign();
  chosen.receive(2n, TimeoutNow);
  expect([elected.node.term, chosen.node.term]).toEqual([106, 6]);
});

test("a pre-vote request is repeated only to the voters that have not responded", () => {
  const member = new PlayedNode({ preVote: true, confState: new ConfState([1n, 2n, 3n, 4n]) });
  member.campaign();
  member.receive(3n, PreVoteResp, { term: 1 });
  expect(member.tick(2)).toEqual(["1->2 PreVote term=1", "1->4 PreVote term=1"]);
});

test("a delayed vote does not count as a pre-vote", () => {
  const member = new PlayedNode({ preVote: true, terms: [1] });
  member.campaign();
  expect([member.receive(2n, VoteResp), member.node.status().role]).toEqual([[], Role.PreCandidate]);
});

test("a candidate that a majority rejects becomes a follower in the same term", () => {
  const member = new PlayedNode();
  member.campaign();
  for (const id of [2n, 3n]) member.receive(id, VoteResp, { reject: true });
  expect(member.node.status()).toMatchObject({ role: Role.Follower, term: 1 });
});

test("each change of role is logged", () => {
  const member = new PlayedNode({ preVote: true });
  member.campaign();
  for (const type of [PreVoteResp, VoteResp]) member.receive(2n, type, { term: 1 });
  expect(member.logged.flat()).toEqual([
    "1 became follower at term 0",
    "1 became pre-candidate at term 0",
    "1 became candidate at term 1",
    "1 became leader at term 1",
  ]);
});
