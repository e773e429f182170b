// Tests when a member that has just started may vote, depending on what its peers report about it.

import { expect, test } from "vitest";
import type { Membership } from "#cluster";
import type { PeerStatus } from "#peer";
import { type MemberId, Snapshot } from "#proto";
import type { Replica } from "#replica";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import type { Joined } from "../auto-join/joined.js";
import type { Questions } from "../peers.js";
import { PROOF_TIMEOUTS } from "../voting/judge.js";
import { VotingRight } from "./voting-right.js";

const [LOCAL, KNOWING, LAGGING, REMOVED] = [1n, 2n, 3n, 5n];
const ELECTION_TIMEOUT_MS = 1000;
/** So long a member waits for responses that prove it new. */
const PATIENCE_MS = PROOF_TIMEOUTS * ELECTION_TIMEOUT_MS;

/** A member of three with a log up to entry 10 that another leader wrote. */
class PlayedMember {
  /** Answers each question to a member; undefined leaves it without a response for ever. */
  readonly responses = new Map<MemberId, PeerStatus | "unsupported">();
  /**
   * The client URLs of this member in the lists of etcd's members, until they have applied their logs, and
   * then.
   */
  listed: readonly [before: string[], after: string[]] = [[], []];
  readonly failures: string[] = [];
  /** The peer URLs that --auto-join is told to poll at the next start. */
  readonly rivals: string[] = [];
  required: unknown;
  /** Its place in the order in which members stand for election early; undefined if it does not. */
  rank: number | undefined;
  hasLeader = false;
  readonly task: VotingRight;
  private readonly clock = new ManualClock();

  /**
   * @param last the end of its log @param snapshot the log begins with it @param ids the members that it
   *   knows
   * @param isOnlyVoter the others are learners
   */
  constructor(
    last = { index: 10, term: 5 },
    snapshot?: Snapshot,
    ids = [LOCAL, KNOWING, LAGGING],
    isOnlyVoter = false,
  ) {
    const voters = { incoming: { ids: isOnlyVoter ? [LOCAL] : ids }, outgoing: { ids: [] } };
    const hasLeader = (): boolean => this.hasLeader;
    const replica = {
      localId: LOCAL,
      isOnlyVoter,
      readableNow: isOnlyVoter,
      appliedIndex: last.index,
      get hasLeader() {
        return hasLeader();
      },
      node: { configuration: { voters }, last, committed: last },
      driver: { storage: { entries: () => [], lastIndex: () => last.index } },
      abstain() {},
      takePart: (_term: number, required: unknown) => {
        this.required = required;
      },
      onAllStarted: (rank: number) => {
        this.rank = rank;
      },
    } as unknown as Replica;
    const list = ids.map((id) => ({ id, name: `m${id}`, peerUrls: [`http://m${id}`], clientUrls: ["c"] }));
    const members = {
      list: () => list,
      member: (id: MemberId) => list.find((member) => member.id === id),
      isRemoved: (id: MemberId) => id === REMOVED,
    };
    const ask = {
      peerStatus: (urls: readonly string[]) => {
        const response = this.responses.get(BigInt(urls.at(-1)!.slice("http://m".length)));
        return response === undefined ? new Promise(() => {}) : Promise.resolve(response);
      },
      members: async () => {
        const clientURLs = this.listed[0];
        return { ok: true, value: { clusterId: 7n, json: JSON.stringify([{ id: 1, clientURLs }]) } };
      },
      version: async () => ({ ok: true, value: { etcdserver: "3.5.0", etcdcluster: "3.5.0" } }),
      // Answered after a linearizable read.
      isDowngradeEnabled: async () => {
        this.listed = [this.listed[1], this.listed[1]];
        return { ok: true, value: false };
      },
    };
    const failure = { report: (error: unknown) => this.failures.push(String(error)) };
    const recordRivals: Joined["recordRivals"] = async (rivals) => {
      if (this.failures.length === 0) this.rivals.push(...rivals.flatMap(({ peerUrls }) => peerUrls));
    };
    this.task = new VotingRight(
      { clusterId: 7n, learned: [], joined: { recordRivals } as unknown as Joined, origin: { snapshot } },
      members as unknown as Membership,
      replica,
      { hasReplaced: () => false },
      ask as unknown as Questions,
      environmentOf(this.clock, { electionTimeoutMs: ELECTION_TIMEOUT_MS }, { failure }),
    );
    this.task.start();
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 50) {
      this.clock.advance(50);
      this.task.onTick(this.clock.now());
      await new Promise(setImmediate);
    }
  }
}

const peerStatus = (commit: number, acknowledged = 0, last = commit): PeerStatus => ({
  term: 5,
  last,
  lastTerm: 5,
  commit,
  commitTerm: 5,
  acknowledged,
  isPublished: true,
  isUnstarted: false,
  hasLeader: false,
});

test("a member that boots a little later is heard from, although the first request to it hangs", async () => {
  const member = new PlayedMember();
  member.responses.set(LAGGING, peerStatus(9));
  await member.pass(ELECTION_TIMEOUT_MS / 2);
  expect(member.required).toBeUndefined();
  member.responses.set(KNOWING, peerStatus(20));
  await member.pass(ELECTION_TIMEOUT_MS / 2 - 50);
  expect(member.required).toEqual({ index: 20, term: 5 });
});

test("without the third member, a quorum is enough after an election timeout", async () => {
  const member = new PlayedMember();
  member.responses.set(LAGGING, peerStatus(9));
  await member.pass(ELECTION_TIMEOUT_MS - 50);
  expect(member.required).toBeUndefined();
  await member.pass(50);
  expect(member.required).toEqual({ index: 9, term: 5 });
});

test("the tail of another log counts as possibly committed until the cluster has had time to elect its member", async () => {
  const member = new PlayedMember();
  member.responses.set(KNOWING, peerStatus(20, 0, 21)).set(LAGGING, peerStatus(9));
  await member.pass(250);
  expect(member.required).toEqual({ index: 21, term: 5 });
  await member.pass(9 * ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 21, term: 5 });
  await member.pass(ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 20, term: 5 });
});

test("when all have started, the member with the longest log stands for election first, then the lower id", async () => {
  const rankAmong = async (knowing: PeerStatus, lagging: PeerStatus): Promise<number | undefined> => {
    const member = new PlayedMember();
    member.responses.set(KNOWING, knowing).set(LAGGING, lagging);
    await member.pass(250);
    return member.rank;
  };
  expect(await rankAmong(peerStatus(10), peerStatus(9))).toBe(0);
  expect(await rankAmong(peerStatus(9, 0, 11), peerStatus(10))).toBe(1);
  expect(await rankAmong({ ...peerStatus(10), hasLeader: true }, peerStatus(10))).toBeUndefined();
});

test("while there is a leader, the tail of another log counts as possibly committed without a time limit", async () => {
  const member = new PlayedMember();
  member.responses.set(KNOWING, peerStatus(20, 0, 21)).set(LAGGING, peerStatus(9));
  member.hasLeader = true;
  await member.pass(20 * ELECTION_TIMEOUT_MS);
  member.hasLeader = false;
  await member.pass(9 * ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 21, term: 5 });
  await member.pass(ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 20, term: 5 });
});

test("a log that the cluster has confirmed is enough, whatever members that have since gone had", async () => {
  const member = new PlayedMember();
  member.responses.set(KNOWING, peerStatus(20, 0, 21)).set(LAGGING, peerStatus(9));
  await member.pass(250);
  expect(member.required).toEqual({ index: 21, term: 5 });
  member.task.onConfirmed();
  expect(member.required).toEqual({ index: 0, term: 0 });
  await member.pass(20 * ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 0, term: 0 });
});

test("a member that has acknowledged more than it has is rejected", async () => {
  const member = new PlayedMember();
  member.responses.set(KNOWING, peerStatus(20, 20));
  await member.pass(250);
  expect(member.failures).toEqual([expect.stringContaining("acknowledged the log up to entry 20")]);
  expect(member.required).toBeUndefined();
});

test("a member with data does not join others that bootstrapped again under the same ids", async () => {
  const isNew = { isPublished: false, isUnstarted: true };
  const member = new PlayedMember();
  member.responses.set(KNOWING, { ...peerStatus(9), ...isNew });
  await member.pass(250);
  // One of them may have been added a moment ago.
  expect(member.failures).toEqual([]);
  member.responses.set(LAGGING, { ...peerStatus(9), ...isNew });
  await member.pass(250);
  expect(member.failures).toEqual([
    expect.stringContaining("restored from a snapshot, or have lost their disks"),
  ]);
  expect(member.failures[0]).toContain("etcdutl recover");
  expect(member.required).toBeUndefined();
});

test.each([
  {
    listed: [[], ["c"]],
    rejections: 0,
    title: "Go members that are replaying their logs do not stop a member that has data",
  },
  {
    listed: [[], []],
    rejections: 1,
    title: "Go members that bootstrapped again stop a member that has data",
  },
] as const)("$title", async ({ listed: [before, after], rejections }) => {
  const member = new PlayedMember();
  member.listed = [[...before], [...after]];
  member.responses.set(KNOWING, "unsupported").set(LAGGING, "unsupported");
  await member.pass(500);
  expect(member.failures).toHaveLength(rejections);
  expect(member.required).toEqual(rejections > 0 ? undefined : { index: 0, term: 0 });
});

test("members without data do not stop the member that still has it", async () => {
  const member = new PlayedMember();
  const log = { last: 3, lastTerm: 1, commit: 3, commitTerm: 1 };
  const known = { acknowledged: 0, isPublished: false, isUnstarted: true, hasLeader: false };
  const blank = { term: 1, ...log, ...known };
  member.responses.set(KNOWING, blank).set(LAGGING, blank);
  await member.pass(250);
  expect(member.failures).toEqual([]);
});

test("a restored member that meets data from before the restore reports it", async () => {
  const member = new PlayedMember({ index: 3, term: 1 }, new Snapshot(3, 1));
  member.responses.set(KNOWING, peerStatus(20));
  await member.pass(250);
  expect(member.failures).toEqual([expect.stringContaining("was restored from a snapshot")]);
  expect(member.failures[0]).toContain("if the others still have the data from before a restore: stop them");
});

test.each([
  { ids: [], title: "a member that stopped before it learned of any peer" },
  { ids: [LOCAL, KNOWING, LAGGING], title: "a member whose peers were replaced while it was down" },
])("$title eventually votes, since the quorum may need it", async ({ ids }) => {
  const member = new PlayedMember(undefined, undefined, ids);
  member.responses.set(4n, peerStatus(20));
  member.task.onSender({ id: 4n, peerUrls: ["http://m4"] });
  await member.pass(PATIENCE_MS - ELECTION_TIMEOUT_MS);
  expect(member.required).toBeUndefined();
  await member.pass(ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 20, term: 5 });
});

test("a member whose URLs have changed is queried at the URLs that it reports", async () => {
  const member = new PlayedMember();
  member.responses.set(4n, peerStatus(20));
  member.task.onSender({ id: KNOWING, peerUrls: ["http://m4"] });
  await member.pass(ELECTION_TIMEOUT_MS);
  expect(member.required).toEqual({ index: 20, term: 5 });
});

test("a removed member that still runs is ignored", async () => {
  const member = new PlayedMember();
  member.responses.set(REMOVED, peerStatus(20));
  member.task.onSender({ id: REMOVED, peerUrls: ["http://m5"] });
  await member.pass(PATIENCE_MS + ELECTION_TIMEOUT_MS);
  expect(member.required).toBeUndefined();
});

test("a sole voter asks its learners first, and refuses to start if one of them has a longer log", async () => {
  const [whole, old, alone] = [1, 2, 3].map(
    () => new PlayedMember(undefined, undefined, [LOCAL, LAGGING], true),
  );
  whole.responses.set(LAGGING, peerStatus(10));
  old.responses.set(LAGGING, peerStatus(20));
  for (const member of [whole, old, alone]) await member.pass(ELECTION_TIMEOUT_MS - 50);
  expect([whole.rank, old.rank, alone.rank]).toEqual([0, undefined, undefined]);
  expect([whole.failures, alone.failures]).toEqual([[], []]);
  expect(old.failures.join()).toMatch(/committed up to entry 20, but that of member 1 ended at 10: its disk/);
  await alone.pass(50);
  expect(alone.rank).toBe(0);
});

test("a cluster of one is an old copy if a member that it does not know has a longer log", async () => {
  const hear = async (id: MemberId, commit: number, afterMs = 0): Promise<string[]> => {
    const member = new PlayedMember(undefined, undefined, [LOCAL], true);
    member.responses.set(id, peerStatus(commit));
    await member.pass(afterMs);
    member.task.onSender({ id, peerUrls: [`http://m${id}`] });
    await member.pass(250);
    return member.failures;
  };
  expect((await hear(KNOWING, 20)).join()).toMatch(
    /an old copy of its data was put back.*from before a restore: stop them/,
  );
  expect(await hear(KNOWING, 10)).toEqual([]);
  expect(await hear(REMOVED, 20)).toEqual([]);
  // A process that was forgotten somewhere.
  expect(await hear(KNOWING, 20, PATIENCE_MS)).toEqual([]);
});

test("before a cluster of one stops, it records the unknown member for its next start", async () => {
  const member = new PlayedMember(undefined, undefined, [LOCAL], true);
  member.responses.set(KNOWING, peerStatus(20));
  member.task.onSender({ id: KNOWING, peerUrls: ["http://m2"] });
  await member.pass(250);
  expect([member.rivals, member.failures.length]).toEqual([["http://m2"], 1]);
});
