// Tests which proposals are rejected, dropped or timed out, and with which error. proposals.test.ts tests those
// that are lost with a leader.

import { describe, expect, test } from "vitest";
import { EMPTY_BYTES, utf8 } from "#base";
import {
  ConfChangeType,
  Entry,
  ErrRequestTooLarge,
  ErrRequestTooManyRequests,
  MessageType,
  Operation,
} from "#proto";
import { StepResult } from "#raft";
import { roundsWhile } from "#testing";
import { PROPOSAL_BATCH_BYTES_MAX, PROPOSED_BYTES_MAX } from "./limits.js";
import { following, leading, type StartedReplica, started } from "./testing/started-replica.js";
import { turn } from "./testkit.js";

const { App, AppResp, Heartbeat, PreVoteResp, Prop, VoteResp } = MessageType;

const queue = (member: StartedReplica, body: Uint8Array, name = "x", onlyAsLeader = false) =>
  member.replica.proposals.propose(Operation.Put, body, member.waiter(name), EMPTY_BYTES, onlyAsLeader);

describe("the size of requests", () => {
  test("may reach --max-request-bytes with the header that etcd adds too", async () => {
    const member = await started({ config: { maxRequestBytes: 100 } });
    // The request's tag and length take 2 bytes, the header's 3, and the ID in it 10.
    expect([85, 86].map((bytes) => queue(member, new Uint8Array(bytes)))).toEqual([
      undefined,
      ErrRequestTooLarge,
    ]);
  });

  test("that wait for their entries is limited in total", async () => {
    const member = await following();
    const { proposals } = member.replica;
    queue(member, utf8("first"));
    const room = PROPOSED_BYTES_MAX - proposals.queued[0].data.length;
    // Raft does not encode the change, so the pages of its context are never touched.
    member.replica.driver.report((node) => Object.assign(node, { proposeConfChange: () => StepResult.Ok }));
    const rejections = [room + 1, room].map((bytes) =>
      proposals.proposeConfChange(ConfChangeType.AddNode, 4n, new Uint8Array(bytes), member.waiter("second")),
    );
    expect(rejections).toEqual([ErrRequestTooManyRequests, undefined]);
  });

  test("ends a batch once it fills a WAL write", async () => {
    const member = await leading();
    const { proposals } = member.replica;
    for (let i = 0; i < 3; i++) queue(member, EMPTY_BYTES);
    for (const waiter of proposals.queued) waiter.data = new Uint8Array(PROPOSAL_BATCH_BYTES_MAX / 2);
    proposals.give(true);
    expect(proposals.queued).toHaveLength(1);
  });
});

describe("a leader's own decision", () => {
  test("is appended while it leads in that term", async () => {
    const member = await leading();
    member.replica.propose(Operation.Put, utf8("x"), member.waiter("own"), EMPTY_BYTES, true);
    await member.receive(2n, AppResp, { index: 2 });
    await member.receive(2n, AppResp, { index: 3 });
    expect(member.outcomes).toEqual(["own: written"]);
  });

  /** Returns a leader that holds its own decision, and these writes of clients, because its database is behind. */
  async function holding(...writes: string[]): Promise<StartedReplica> {
    const member = await leading();
    member.backend.pendingWrites = 1_000_000;
    queue(member, utf8("x"), "own", true);
    for (const name of writes) queue(member, utf8("x"), name);
    member.replica.driver.schedule();
    await turn();
    return member;
  }

  test("is dropped when another member leads, whereas a client's write is forwarded", async () => {
    const member = await holding("client");
    await member.receive(2n, Heartbeat, { term: 3 });
    expect([member.outcomes, member.replica.statistics.proposalsFailed]).toEqual([
      ["own: ProposalDropped"],
      1,
    ]);
    expect(member.sentOf(Prop).flatMap(({ entries }) => entries)).toHaveLength(1);
  });

  test("is dropped when it steps down in the same term", async () => {
    const member = await holding();
    for (const _ of roundsWhile(() => member.replica.isLeader)) member.replica.driver.tick(0);
    await turn();
    expect(member.outcomes).toEqual(["own: NoLeader"]);
  });

  test("is dropped when it leads again in a later term", async () => {
    const member = await leading();
    const { proposals } = member.replica;
    queue(member, utf8("x"), "own", true);
    proposals.give(true);
    await member.receive(2n, AppResp, { term: 3 });
    member.replica.driver.report((node) => node.campaign());
    for (const type of [PreVoteResp, VoteResp]) await member.receive(2n, type, { term: 4 });
    proposals.onTermBegun(3);
    proposals.give(true);
    expect([member.replica.isLeader, member.outcomes]).toEqual([true, ["own: ProposalDropped"]]);
  });

  test("is not proposed again after it was lost with the leadership", async () => {
    const member = await leading();
    member.replica.propose(Operation.Put, utf8("x"), member.waiter("own"), EMPTY_BYTES, true);
    await turn();
    await member.propose("client");
    await member.receive(2n, App, { term: 3, index: 2, logTerm: 2, entries: [new Entry(3, 3)], commit: 3 });
    expect(member.outcomes).toEqual(["own: ProposalDropped"]);
    expect(member.sentOf(Prop).flatMap(({ entries }) => entries)).toHaveLength(1);
  });
});

test("a membership change fails at once while there is no leader", async () => {
  const member = await started();
  member.replica.proposeConfChange(ConfChangeType.RemoveNode, 3n, EMPTY_BYTES, member.waiter("change"));
  expect(member.outcomes).toEqual(["change: NoLeader"]);
});

test("a request that was still queued when a snapshot was installed is retried like any other", async () => {
  const member = await following();
  const { proposals } = member.replica;
  queue(member, utf8("x"));
  proposals.onSnapshotInstalled(2);
  proposals.give(true);
  proposals.onTermBegun(3);
  expect([member.outcomes, proposals.queued.length]).toEqual([[], 1]);
});

describe("when requests expire", () => {
  function expireAfter({ replica }: StartedReplica, ms: number): void {
    replica.proposals.now += ms;
    replica.proposals.expire();
  }

  test("one that has waited under a leader gets a timeout, is counted, and the next one stays queued", async () => {
    const member = await following();
    const { proposals, statistics } = member.replica;
    queue(member, utf8("x"), "old");
    expireAfter(member, 100);
    queue(member, utf8("x"), "new");
    expireAfter(member, 6900);
    expect([member.outcomes, statistics.proposalsFailed, proposals.queued.length]).toEqual([
      ["old: Timeout"],
      1,
      1,
    ]);
  });

  test("one whose client has given up is failed and no longer queued", async () => {
    const member = await started();
    const { proposals } = member.replica;
    for (const name of ["wanted", "abandoned"]) queue(member, utf8("x"), name);
    const [wanted, abandoned] = proposals.queued;
    abandoned.call = { cancelled: true };
    expireAfter(member, 100);
    expect([member.outcomes, proposals.queued]).toEqual([["abandoned: Canceled"], [wanted]]);
  });
});
