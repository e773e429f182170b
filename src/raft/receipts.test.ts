// Tests the receipts with which a follower whose disk hangs keeps the leader's entries flowing.

import { describe, expect, test } from "vitest";
import { ConfState, MessageType } from "#proto";
import {
  AHEAD,
  entriesOf,
  follower,
  newLeader,
  type PlayedNode,
  type Start,
  settledLeader,
} from "./testkit.js";

const { App, AppResp, Heartbeat, HeartbeatResp, PreVote } = MessageType;

describe("a follower whose disk hangs", () => {
  function hung(): PlayedNode {
    return Object.assign(follower(AHEAD), { isHung: true });
  }

  test("sends the first receipt of a term at once, and the highest one with each heartbeat response", () => {
    const member = hung();
    const output = [[1], [1, 1, 1], [1, 1]].map((terms) =>
      member.receive(2n, App, { entries: entriesOf(1, terms) }),
    );
    expect(output).toEqual([["1->2 HeartbeatResp term=1 index=1"], [], []]);
    expect(member.receive(2n, Heartbeat)).toEqual(["1->2 HeartbeatResp term=1 index=3"]);
  });

  test("rejects an append at once and without a receipt, but a pre-vote only after its pending writes", () => {
    const member = hung();
    expect(member.receive(2n, App, { index: 4, logTerm: 1 })).toEqual([
      "1->2 AppResp term=1 index=4 reject hint=0",
    ]);
    expect(member.receive(3n, PreVote)).toEqual([]);
    member.isHung = false;
    expect(member.work()).toEqual(["1->3 PreVoteResp term=1 reject"]);
  });
});

describe("the leader", () => {
  /** Member 2 has entry 1, and two of the six entries after it are in flight. */
  function withFullWindow(start: Start = AHEAD): PlayedNode {
    const confState = new ConfState([1n, 2n]);
    const leader = settledLeader({ confState, inflightMessagesMax: 2, messageBytesMax: 0, ...start });
    for (const text of "abcdef") leader.propose(text);
    return leader;
  }

  test("refills the window after a receipt, but commits nothing", () => {
    expect(withFullWindow().receive(2n, HeartbeatResp, { index: 3 })).toEqual([
      '1->2 App term=1 log=1/3 commit=1 entries=[1/4 "c"]',
      '1->2 App term=1 log=1/4 commit=1 entries=[1/5 "d"]',
    ]);
  });

  test.each<[string, Start, number]>([
    ["beyond the end of its log", AHEAD, 8],
    ["without `runAheadOfStorage`", {}, 3],
    ["for entries that are acknowledged", AHEAD, 1],
  ])("ignores a receipt %s", (_, start, index) => {
    const leader = withFullWindow(start);
    leader.receive(2n, HeartbeatResp, { index });
    expect(leader.node.status().members[1]).toMatchObject({ received: 0, next: 4, inflight: 2 });
  });

  test("probes after the highest receipt, and before it once the follower has lost those entries", () => {
    const leader = withFullWindow();
    for (const index of [3, 2]) leader.receive(2n, HeartbeatResp, { index });
    leader.node.reportUnreachable(2n);
    expect(leader.progressOf(2n)).toBe("probe match=1 next=4");
    leader.receive(2n, AppResp, { reject: true, index: 3, rejectHint: 1, logTerm: 1 });
    expect(leader.node.status().members[1]).toMatchObject({ received: 1, next: 2 });
  });

  test.each([
    [1, "probe match=0 next=3 paused"],
    [2, "replicate match=0 next=4 inflight=1"],
    [3, "replicate match=0 next=4"],
  ])("that probes after entry 2 and gets a receipt for entry %i goes on with '%s'", (index, progress) => {
    const leader = newLeader({ ...AHEAD, terms: [1, 1] });
    leader.receive(2n, HeartbeatResp, { index });
    expect(leader.progressOf(2n)).toBe(progress);
  });
});
