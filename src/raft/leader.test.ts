// Tests how the leader reacts to each response, in cases that whole clusters rarely reach or only slow down in.

import { describe, expect, test } from "vitest";
import { utf8 } from "#base";
import { ConfState, MessageType } from "#proto";
import { StepResult } from "./index.js";
import { AHEAD, newLeader, type PlayedNode, settledLeader } from "./testkit.js";

const { App, AppResp, Heartbeat, HeartbeatResp } = MessageType;
const TWO = new ConfState([1n, 2n]);

test("a second leader of the same term is logged once, and otherwise ignored", () => {
  const leader = settledLeader();
  leader.logged.length = 0;
  expect([App, Heartbeat].flatMap((type) => leader.receive(3n, type))).toEqual([]);
  expect(leader.logged).toEqual([
    ["two leaders in one term: dropped a message of the other one", { term: 1, self: "1", other: "3" }],
  ]);
});

test("an acknowledgement beyond the end of the log is ignored", () => {
  const leader = settledLeader();
  leader.receive(2n, AppResp, { index: 2 });
  expect(leader.progressOf(2n)).toBe("replicate match=1 next=2");
});

test("the commit index reaches a follower that has all entries without waiting for a heartbeat", () => {
  const leader = settledLeader({ confState: TWO });
  leader.propose("x");
  expect(leader.receive(2n, AppResp, { index: 2 })).toEqual(["1->2 App term=1 log=1/2 commit=2"]);
});

test("the uncommitted payload may reach `uncommittedBytesMax`, and shrinks as entries are applied", () => {
  const leader = settledLeader({ uncommittedBytesMax: 5 });
  const { Ok, ProposalDropped } = StepResult;
  expect(["ab", "cde", "f"].map((text) => leader.node.propose([utf8(text)]))).toEqual([
    Ok,
    Ok,
    ProposalDropped,
  ]);
  leader.work();
  leader.receive(2n, AppResp, { index: 2 });
  expect(leader.node.uncommittedBytes).toBe(3);
});

describe("probing", () => {
  test("continues at the hint of a rejection that names no term", () => {
    const leader = newLeader({ terms: [1, 1, 1] });
    expect(leader.receive(2n, AppResp, { reject: true, index: 3, rejectHint: 2 })).toEqual([
      '1->2 App term=2 log=1/2 entries=[1/3 "", 2/4 ""]',
    ]);
  });

  test("is not completed by an acknowledgement that is older than the last one", () => {
    const leader = settledLeader({ terms: [1] });
    leader.node.reportUnreachable(2n);
    leader.receive(2n, AppResp, { index: 1 });
    expect(leader.progressOf(2n)).toBe("probe match=2 next=3");
  });

  test("is repeated for the heartbeat of a read once per tick", () => {
    const leader = newLeader({ confState: TWO });
    const respond = (): number => leader.receive(2n, HeartbeatResp, { context: new Uint8Array(8) }).length;
    leader.tick();
    expect([respond(), respond()]).toEqual([1, 0]);
  });

  test("is not needed for a member whose window is full: every heartbeat response gets it an empty append", () => {
    const leader = settledLeader({ confState: TWO, inflightMessagesMax: 1 });
    leader.propose("x");
    expect(leader.receive(2n, HeartbeatResp, { context: new Uint8Array(8) })).toEqual([
      "1->2 App term=1 log=1/2 commit=1",
    ]);
  });
});

describe("a member that needs compacted entries", () => {
  /** Commits the entries 2 to 4 without member 3, and drops them from the log. */
  function compact(leader: PlayedNode, hasSnapshot = true): void {
    leader.propose("a", "b", "c");
    leader.receive(2n, AppResp, { index: 4 });
    if (hasSnapshot) leader.storage.createSnapshot(4, leader.node.confState(), utf8(""));
    leader.storage.compact(4);
  }

  /** Returns a leader that probes member 3 after entry 1, while its log begins at entry 5. */
  function compacted(hasSnapshot = true): PlayedNode {
    const leader = settledLeader(AHEAD);
    leader.node.reportUnreachable(3n);
    compact(leader, hasSnapshot);
    return leader;
  }

  test("gets nothing while the storage has no snapshot", () => {
    const leader = compacted(false);
    expect(leader.receive(3n, HeartbeatResp)).toEqual([]);
    expect(leader.receive(3n, AppResp, { index: 2 })).toEqual([]);
  });

  test("gets a snapshot only once it responds again", () => {
    const leader = settledLeader();
    compact(leader);
    leader.tick(10);
    leader.node.reportUnreachable(3n);
    expect(leader.propose("d")).toEqual(['1->2 App term=1 log=1/4 commit=4 entries=[1/5 "d"]']);
    expect(leader.receive(3n, HeartbeatResp)).toEqual(["1->3 Snap term=1 snapshot=1/4 voters=(1 2 3)"]);
  });

  test.each<[string, (leader: PlayedNode) => unknown, number]>([
    ["is reported as unreachable", ({ node }) => node.reportUnreachable(3n), 1],
    ["acknowledges an entry that is compacted", (leader) => leader.receive(3n, AppResp, { index: 3 }), 3],
    ["sends a receipt", (leader) => leader.receive(3n, HeartbeatResp, { index: 4 }), 1],
    ["repeats its last acknowledgement", (leader) => leader.receive(3n, AppResp, { index: 1 }), 1],
  ])("still waits for its snapshot if it %s", (_, happen, match) => {
    const leader = compacted();
    leader.receive(3n, HeartbeatResp);
    leader.sent.length = 0;
    happen(leader);
    expect([leader.progressOf(3n), leader.sent]).toEqual([
      `snapshot match=${match} next=5 paused pendingSnapshot=4`,
      [],
    ]);
  });
});

test("entries that the storage reads from disk count four times against the in-flight window", () => {
  const entriesSent = (isOnDisk: boolean): number => {
    const leader = settledLeader({ messageBytesMax: 0, inflightBytesMax: 8 });
    Object.assign(leader.storage, { isOnDisk: () => isOnDisk });
    leader.node.reportUnreachable(3n);
    leader.propose(..."abcdefghijkl");
    leader.receive(2n, AppResp, { index: 13 });
    return leader.receive(3n, AppResp, { index: 2 }).length;
  };
  expect([entriesSent(false), entriesSent(true)]).toEqual([8, 2]);
});

describe("a leadership transfer", () => {
  test("tells its target to campaign only when that has the last entry", () => {
    const leader = settledLeader();
    leader.propose("x", "y");
    leader.node.transferLeader(2n);
    const isTold = (index: number): boolean =>
      leader.receive(2n, AppResp, { index }).includes("1->2 TimeoutNow term=1");
    expect([isTold(2), isTold(3)]).toEqual([false, true]);
  });

  test("means that a proposal would not be committed under this leader", () => {
    const { node } = settledLeader();
    const before = [node.isTransferring, node.isInTouch];
    node.transferLeader(2n);
    expect([before, [node.isTransferring, node.isInTouch]]).toEqual([
      [false, true],
      [true, false],
    ]);
  });
});

test("only the leader's status lists the members, each with the ticks since it last responded", () => {
  const leader = settledLeader();
  leader.tick(2);
  leader.receive(2n, HeartbeatResp);
  leader.tick();
  expect(leader.node.status().members.map(({ silentTicks }) => silentTicks)).toEqual([0, 1, 3]);
  leader.receive(2n, Heartbeat, { term: 2 });
  expect([leader.node.isLeader, leader.node.status().members]).toEqual([false, []]);
});
