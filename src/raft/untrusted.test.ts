// Any process can send bytes to a peer port, and none of them may stop a member. Random messages of every
// type go to members of every role. Their senders are members, strangers, the receiver itself and the
// addresses of its storage threads.
//
// Two panics are correct: for a heartbeat with a commit index past the end of the log, since this member has
// then lost entries that it had acknowledged (lost_log.txt), and for an append that contradicts a committed
// entry (forgotten_log.txt).

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type Random, utf8 } from "#base";
import {
  ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  ConfChangeV2,
  ConfState,
  Entry,
  EntryType,
  HardState,
  type MemberId,
  MessageType,
  RaftMessage,
  Snapshot,
} from "#proto";
import { cases } from "#testing";
import {
  APPEND_THREAD,
  APPLY_THREAD,
  changeConfiguration,
  confChangeEntry,
  confChangeOf,
  describeMessage,
  ForgottenEntries,
  LostEntries,
  MemoryLogStorage,
  RawNode,
  Role,
} from "./index.js";

const RANDOM: Random = { uint32: () => 0, float: () => 0, below: () => 0 };
const SELF = 1n;

/** One member with its storage. Its messages are dropped. */
class Member {
  readonly storage = new MemoryLogStorage();
  readonly node: RawNode;
  private readonly isAsync: boolean;

  constructor(confState: ConfState, asyncStorageWrites: boolean) {
    this.isAsync = asyncStorageWrites;
    this.storage.setConfState(confState);
    const { storage } = this;
    this.node = new RawNode({ id: SELF, storage, random: RANDOM, electionTicks: 3, asyncStorageWrites });
  }

  receive(type: MessageType, from: MemberId, term: number): void {
    const m = new RaftMessage(type);
    m.from = from;
    m.term = term;
    expect(this.node.step(m)).toBe(0);
    this.settle();
  }

  settle(): void {
    const { node } = this;
    while (node.hasReady()) {
      const ready = node.ready();
      if (this.isAsync) {
        for (const m of ready.messages) this.runThread(m);
        continue;
      }
      this.persist(ready.snapshot, ready.entries, ready.hardState);
      for (const entry of ready.committedEntries) this.apply(entry);
      node.advance();
    }
  }

  private runThread(m: RaftMessage): void {
    if (m.type === MessageType.StorageAppend) {
      const hardState = m.term === 0 ? undefined : new HardState(m.term, m.vote, m.commit);
      this.persist(m.snapshot, m.entries, hardState);
    } else if (m.type === MessageType.StorageApply) {
      for (const entry of m.entries) this.apply(entry);
    }
    for (const response of m.responses) if (response.to === SELF) this.node.stepOwn(response);
  }

  private persist(
    snapshot: Snapshot | undefined,
    entries: readonly Entry[],
    hardState: HardState | undefined,
  ): void {
    if (snapshot !== undefined) this.storage.applySnapshot(snapshot);
    this.storage.append(entries);
    if (hardState !== undefined) this.storage.setHardState(hardState);
  }

  /** An impossible change has no effect, as in the server. */
  private apply(entry: Entry): void {
    if (entry.type === EntryType.Normal) return;
    const change = confChangeOf(entry);
    if (change !== undefined && changeConfiguration(this.node.configuration, change).ok)
      this.node.applyConfChange(change);
  }
}

const VOTERS = new ConfState([1n, 2n, 3n], [4n]);

/** Makes a member of each role. */
const ROLES: Record<string, (isAsync: boolean) => Member> = {
  follower: (isAsync) => {
    const member = new Member(VOTERS, isAsync);
    member.receive(MessageType.Heartbeat, 2n, 1);
    return member;
  },
  "pre-candidate": (isAsync) => memberInRole(Role.PreCandidate, isAsync),
  candidate: (isAsync) => memberInRole(Role.Candidate, isAsync),
  leader: (isAsync) => memberInRole(Role.Leader, isAsync),
  learner: (isAsync) => new Member(new ConfState([2n, 3n], [SELF]), isAsync),
  "member of a joint configuration": (isAsync) =>
    new Member(new ConfState([1n, 2n], [], [1n, 3n], [3n], true), isAsync),
  "single voter": (isAsync) => {
    const member = new Member(new ConfState([SELF]), isAsync);
    member.node.campaign();
    member.settle();
    expect(member.node.isLeader).toBe(true);
    return member;
  },
};

function memberInRole(role: Role, isAsync: boolean): Member {
  const member = new Member(VOTERS, isAsync);
  member.node.campaign();
  member.settle();
  if (role !== Role.PreCandidate) member.receive(MessageType.PreVoteResp, 2n, 1);
  if (role === Role.Leader) member.receive(MessageType.VoteResp, 2n, 1);
  expect(member.node.basicStatus().role).toBe(role);
  return member;
}

const number = fc.oneof(
  { weight: 8, arbitrary: fc.nat(6) },
  fc.constantFrom(2 ** 32, 2 ** 52, Number.MAX_SAFE_INTEGER),
);
const id = fc.constantFrom(0n, SELF, 2n, 2n, 2n, 3n, 3n, 4n, 9n, APPEND_THREAD, APPLY_THREAD);
const ids = fc.array(id, { maxLength: 3 });
const confState = fc
  .tuple(ids, ids, ids, ids, fc.boolean())
  .map(
    ([voters, learners, outgoing, next, autoLeave]) =>
      new ConfState(voters, learners, outgoing, next, autoLeave),
  );
const snapshot = fc
  .tuple(number, number, fc.oneof(fc.constant(VOTERS), confState))
  .map(([index, term, state]) => new Snapshot(index, term, state));
const changeEntry = fc
  .tuple(fc.nat(2), fc.array(fc.tuple(fc.nat(3), id), { maxLength: 3 }))
  .map(([transition, steps]) =>
    confChangeEntry(
      new ConfChangeV2(
        transition as ConfChangeTransition,
        steps.map(([type, node]) => new ConfChangeSingle(type as ConfChangeType, node)),
      ),
    ),
  );
const entry = fc.oneof(
  changeEntry,
  fc.nat(2).map((type) => new Entry(0, 0, type as EntryType, utf8("x"))),
);
const context = fc.oneof(
  fc.constant(utf8("")),
  fc.constant(utf8("CampaignTransfer")),
  fc.uint8Array({ minLength: 8, maxLength: 8 }),
  fc.uint8Array({ maxLength: 3 }),
);
const message = fc
  .record({
    type: fc.nat(23),
    from: id,
    to: id,
    term: number,
    logTerm: number,
    index: number,
    commit: number,
    vote: id,
    reject: fc.boolean(),
    rejectHint: number,
    entries: fc.array(fc.tuple(entry, fc.nat(3)), { maxLength: 3 }),
    isContiguous: fc.boolean(),
    snapshot: fc.option(snapshot, { nil: undefined }),
    context,
  })
  .map(({ entries, isContiguous, type, ...fields }) => {
    const m = Object.assign(new RaftMessage(type as MessageType), fields);
    m.entries = entries.map(([given, number], i) => {
      const index = isContiguous ? m.index + 1 + i : number;
      return new Entry(isContiguous ? m.logTerm : number, index, given.type, given.data);
    });
    return m;
  });

/** @returns false if the member stopped for one of the correct reasons */
function survives(member: Member, m: RaftMessage): boolean {
  const text = describeMessage(m);
  try {
    member.node.step(m);
    member.settle();
    member.node.tick();
    member.settle();
    return true;
  } catch (error) {
    if (error instanceof LostEntries && m.type === MessageType.Heartbeat) return false;
    if (error instanceof ForgottenEntries && m.type === MessageType.App) return false;
    throw new Error(`${text}\n${member.node.describe()}`, { cause: error });
  }
}

describe("random messages do not crash", () => {
  test.each(Object.entries(ROLES))("a %s", async (_, make) => {
    await fc.assert(
      fc.property(fc.boolean(), fc.array(message, { maxLength: 12 }), (isAsync, messages) => {
        const member = make(isAsync);
        for (const m of messages) if (!survives(member, m)) return;
      }),
      { numRuns: cases(200) },
    );
  });
});
