// Tests each condition of "Writes in one round trip" in DESIGN.md: when the leader announces its durable index,
// what a follower commits, and how a read ends whose index is not committed.

import { describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { ConfChange, ConfChangeType, ConfState, MessageType } from "#proto";
import {
  AHEAD,
  entriesOf,
  follower,
  forwarded,
  type PlayedNode,
  type Start,
  settledLeader,
} from "./testkit.js";

const { App, AppResp, Heartbeat, HeartbeatResp, ReadIndex } = MessageType;
const MIB = 1024 * 1024;
/** The context with which a follower asks for announcements. */
const ASKS = "E";

function announcer(start: Start = {}): PlayedNode {
  return settledLeader({ earlyCommit: true, followerConfirmsReads: true, ...start }, ASKS);
}

const acknowledge = (leader: PlayedNode, id: bigint, index: number): string[] =>
  leader.receive(id, AppResp, { index, context: utf8(ASKS) });

describe("the leader", () => {
  const update = new ConfChange(0n, ConfChangeType.UpdateNode, 3n);

  test.each<[string, (leader: PlayedNode) => unknown, number]>([
    ["announces an entry while both followers ask for that", () => {}, 1],
    [
      "announces nothing if one follower does not ask",
      (leader) => leader.receive(3n, AppResp, { index: 1 }),
      0,
    ],
    ["announces nothing while a follower is unreachable", ({ node }) => node.reportUnreachable(3n), 0],
    ["announces nothing behind an unapplied change", ({ node }) => node.proposeConfChange(update), 0],
    [
      "announces again as soon as that change is applied",
      (leader) => {
        leader.node.proposeConfChange(update);
        leader.work();
        acknowledge(leader, 2n, 2);
      },
      1,
    ],
    ["ignores the distance of a stranger", ({ node }) => node.reportDistance(9n, 500), 1],
  ])("%s", (_, prepare, announced) => {
    const leader = announcer();
    prepare(leader);
    leader.propose("x");
    expect(leader.node.visibleIndex - leader.node.commitIndex).toBe(announced);
  });

  test("announces nothing without `earlyCommit`, even if the followers ask", () => {
    const leader = announcer({ earlyCommit: false });
    leader.propose("x");
    expect(leader.node.visibleIndex).toBe(1);
  });

  test.each([
    [MIB, 2],
    [MIB + 1, 1],
  ])("with %i uncommitted bytes has the visible index %i", (bytes, visibleIndex) => {
    const { node } = announcer();
    node.propose([new Uint8Array(bytes)]);
    node.ready();
    node.advance();
    expect(node.visibleIndex).toBe(visibleIndex);
  });

  test("does not announce what the followers have committed before its own fsync", () => {
    const leader = announcer(AHEAD);
    leader.isHung = true;
    leader.propose("x");
    for (const id of [2n, 3n]) acknowledge(leader, id, 2);
    leader.isHung = false;
    expect(leader.work()).toEqual([]);
  });

  test("sends the commit index of an announced entry only to members that cannot work it out", () => {
    const leader = announcer({ confState: new ConfState([1n, 2n, 3n], [4n]) });
    leader.propose("x");
    acknowledge(leader, 4n, 2);
    expect(acknowledge(leader, 2n, 2)).toEqual([
      "1->3 App term=1 log=1/2 commit=2",
      "1->4 App term=1 log=1/2 commit=2",
    ]);
  });

  test("lists the entries after an index up to its last announcement", () => {
    const leader = announcer();
    leader.propose("x", "y");
    leader.node.propose([utf8("not durable")]);
    leader.storage.compact(1);
    const after = (from: number): number[] => leader.node.visibleAfter(from).map(({ index }) => index);
    expect([0, 1, 2, 3].map(after)).toEqual([[], [2, 3], [3], []]);
  });
});

describe("a follower", () => {
  test("commits and counts the announced entries that it has on disk, and shows no others", () => {
    const member = follower({ earlyCommit: true, terms: [1, 1, 1], commit: 1 });
    member.receive(2n, Heartbeat, { index: 4 });
    const { commitIndex, visibleIndex, shortcuts } = member.node;
    expect([commitIndex, visibleIndex, shortcuts]).toEqual([3, 3, { reads: 0, commits: 2 }]);
  });

  test("does not count an entry again that the leader has committed", () => {
    const member = follower({ earlyCommit: true, terms: [1, 1, 1], commit: 3 });
    member.receive(2n, Heartbeat, { index: 2 });
    expect(member.node.shortcuts.commits).toBe(0);
  });

  test("does not commit an announced index at which it has an entry of an earlier term", () => {
    const member = follower({ earlyCommit: true, terms: [1] });
    member.receive(3n, Heartbeat, { term: 2, index: 1 });
    expect(member.node.commitIndex).toBe(0);
    member.receive(3n, App, { entries: entriesOf(1, [2]) });
    expect(member.node.committed).toEqual({ index: 1, term: 2 });
  });

  test.each<[string, number, (member: PlayedNode) => void, string]>([
    ["echoes a heartbeat's number if all its entries are committed", 2, () => {}, " tick=7"],
    ["does not echo it with a further entry on disk", 1, () => {}, ""],
    ["does not echo it while it abstains", 2, ({ node }) => node.abstain(), ""],
    [
      "does not echo it if it may have lost an entry",
      2,
      ({ node }) => node.takePart(1, { index: 3, term: 1 }),
      "",
    ],
    [
      "echoes it if it has every reported entry",
      2,
      ({ node }) => node.takePart(1, { index: 2, term: 1 }),
      " tick=7",
    ],
  ])("%s", (_, commit, prepare, echo) => {
    const member = follower({ earlyCommit: true, terms: [1, 1] });
    prepare(member);
    expect(member.receive(2n, Heartbeat, { commit, rejectHint: 7 })).toEqual([
      `1->2 HeartbeatResp term=1${echo}`,
    ]);
  });
});

describe("a read whose index is announced, but not committed", () => {
  /** Member 2 begins reads in the leader's first tick, while entry 2 is on no follower's disk. */
  function reading(contexts: readonly string[], start: Start = {}): PlayedNode {
    const leader = announcer({ confState: new ConfState([1n, 2n, 3n], [4n]), ...start });
    leader.propose("x");
    leader.tick();
    for (const context of contexts) leader.receive(2n, ReadIndex, { ...forwarded(context), logTerm: 1 });
    return leader;
  }

  /** @param echoes each as "member:number" */
  function responsesTo(leader: PlayedNode, echoes: string): string[] {
    const output = echoes.split(" ").flatMap((echo) => {
      const [id, rejectHint] = echo.split(":").map(Number);
      return leader.receive(BigInt(id), HeartbeatResp, { rejectHint });
    });
    return output.filter((line) => line.includes("ReadIndexResp"));
  }

  const LOWERED = '1->2 ReadIndexResp term=1 index=1 entries=[0/0 "a"]';

  test("makes heartbeats carry a number until it is committed", () => {
    const leader = reading(["a"]);
    expect(leader.tick()[0]).toBe("1->2 Heartbeat term=1 tick=2 commit=1");
    acknowledge(leader, 2n, 2);
    expect(leader.tick()[0]).toBe("1->2 Heartbeat term=1 commit=2");
  });

  test.each([
    ["gets the commit index once both followers have echoed a later number", "2:2 3:2", [LOWERED]],
    ["gets it only once", "2:2 3:2 2:3 3:3", [LOWERED]],
    ["gets it although an older echo arrives in between", "2:2 2:1 3:2", [LOWERED]],
    ["waits while only a follower and a learner have echoed", "2:2 4:2", []],
    ["waits if one echo may be older than the read", "2:2 3:1", []],
    ["waits if one echo has a number that was never sent", "2:2 3:4", []],
  ])("%s", (_, echoes, responses) => {
    const leader = reading(["a"]);
    leader.tick(2);
    expect(responsesTo(leader, echoes)).toEqual(responses);
  });

  test("gets no second response if `pendingReadsMax` reads are open already", () => {
    const leader = reading(["a", "b"], { pendingReadsMax: 1 });
    leader.tick();
    expect(responsesTo(leader, "2:2 3:2")).toEqual([LOWERED]);
  });
});
