// Tests to whom a member grants its vote or pre-vote, in cases that the scenarios do not show.

import { expect, test } from "vitest";
import { MessageType } from "#proto";
import { follower, PlayedNode } from "./testkit.js";

const { PreVote, Vote } = MessageType;

test("a member that abstains responds to no vote request", () => {
  const member = new PlayedNode();
  member.node.abstain();
  expect([PreVote, Vote].flatMap((type) => member.receive(2n, type, { term: 1 }))).toEqual([]);
});

test.each([
  ["denies its vote in that term", Vote, 1, "1->3 VoteResp term=1 reject"],
  ["denies a pre-vote for that term", PreVote, 1, "1->3 PreVoteResp term=1 reject"],
  ["grants a pre-vote for the next term", PreVote, 2, "1->3 PreVoteResp term=2"],
])("a follower that knows the leader of its term %s", (_, type, term, response) => {
  expect(follower({ checkQuorum: false }).receive(3n, type, { term })).toEqual([response]);
});

test.each([
  ["rejects a member with a lower ID and the same log", 2n, 1, 0, true],
  ["grants a pre-vote to that member one tick later", 2n, 1, 1, false],
  ["grants a pre-vote to a member whose last entry has a later term", 2n, 2, 0, false],
  ["grants a pre-vote to a member with a higher ID", 4n, 1, 0, false],
])("a member that has just asked for pre-votes itself %s", (_, from, logTerm, ticks, reject) => {
  const member = new PlayedNode({ id: 3n, terms: [1], preVote: true });
  member.campaign();
  member.tick(ticks);
  member.receive(from, PreVote, { term: 3, index: 1, logTerm });
  expect(member.sent.at(-1)).toMatchObject({ type: MessageType.PreVoteResp, to: from, reject });
});
