import { expect, test } from "vitest";
import type { RevisionHash } from "#mvcc";
import { ErrFutureRev, ErrTimeout, Operation } from "#proto";
import type { ReadWaiter, Replica } from "#replica";
import type { State } from "#state";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import type { Questions } from "../peers.js";
import { CorruptionCheck, differingFromMajority } from "./corruption-check.js";

test.each([
  ["equal hashes", [7, 7, 7], 3, []],
  ["one of three differs", [7, 8, 7], 3, [2n]],
  ["one of three differs from the leader, which is wrong", [8, 7, 7], 3, [1n]],
  ["two members that differ", [7, 8], 2, [0n]],
  ["no majority among those that respond", [7, 8], 3, [0n]],
  ["two of five differ, each in its way", [7, 8, 7, 9, 7], 5, [2n, 4n]],
  ["a member alone", [7], 1, []],
  ["a learner differs from the only voter", [7, 8], 1, [2n]],
])("%s", (_, hashes, voters, expected) => {
  const byId = new Map(hashes.map((hash, i) => [BigInt(i + 1), hash]));
  const ids = Array.from({ length: voters }, (_one, i) => BigInt(i + 1));
  expect(differingFromMajority(byId, ids)).toEqual(expected);
});

/** The check of one of three members. Their hashes are 7, but for what is corrupt. */
class PlayedMember {
  /** Hashes of member 3 by revision. */
  readonly damaged = new Map<number, number>();
  readonly compactions: RevisionHash[] = [];
  /** The member that each alarm names. */
  readonly alarms: bigint[] = [];
  isAlarmActive = false;
  /** Current revision of each member; 30 for those that are left out. */
  readonly revisions = new Map<string, number>();
  /** Member 2 does not respond. */
  isSecondDown = false;
  readonly check: CorruptionCheck;
  private readonly clock = new ManualClock();

  constructor(localId = 1n) {
    const revisionOf = (member: string): number => this.revisions.get(member) ?? 30;
    const state = {
      store: {
        get currentRevision() {
          return revisionOf(String(localId));
        },
        compactionHashes: () => this.compactions,
      },
      members: { list: () => [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, peerUrls: [String(id)] })) },
      alarms: { isActive: () => this.isAlarmActive },
    };
    const propose = (_operation: unknown, body: Uint8Array): void => {
      this.isAlarmActive = true;
      this.alarms.push(Operation.Alarm.decode(body, 0, body.length).memberID);
    };
    const read = (waiter: ReadWaiter): void => waiter.onReady(0);
    const replica = { isLeader: true, localId, origin: { clusterId: 1n }, propose, read };
    const hashKv = async ([url]: readonly string[], _clusterId: bigint, revision: number) => {
      if (url === "2" && this.isSecondDown) return { ok: false, error: ErrTimeout };
      if (revision > revisionOf(url)) return { ok: false, error: ErrFutureRev };
      return { ok: true, value: { ...this.hashOf(url, revision), revision: revisionOf(url) } };
    };
    const isDowngradeEnabled = async () => ({ ok: true, value: false });
    this.check = new CorruptionCheck(
      state as unknown as State,
      replica as unknown as Replica,
      { hashKv, isDowngradeEnabled } as unknown as Questions,
      async (revision) => ({ ok: true, value: this.hashOf(String(localId), revision) }),
      environmentOf(this.clock, { featureGates: { InitialCorruptCheck: true } }),
    );
  }

  compact(revision: number): void {
    const compactRevision = this.compactions.at(-1)?.revision ?? -1;
    this.compactions.push({ hash: 7, revision, compactRevision });
  }

  async passMinute(): Promise<void> {
    await this.pass(60_000);
    this.check.onTick(this.clock.now());
    await this.pass(0);
  }

  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await new Promise((resolve) => setImmediate(resolve));
  }

  private hashOf(member: string, revision: number): RevisionHash {
    const known = this.compactions.find((one) => one.revision === revision);
    const hash = (member === "3" ? this.damaged.get(revision) : undefined) ?? 7;
    return { hash, revision, compactRevision: known?.compactRevision ?? -1 };
  }
}

test("an alarm that is disarmed while the data still differs comes back without another compaction", async () => {
  const leader = new PlayedMember();
  leader.compact(10);
  leader.damaged.set(10, 8);
  await leader.passMinute();
  await leader.passMinute();
  expect(leader.alarms).toEqual([3n]);
  leader.isAlarmActive = false;
  await leader.passMinute();
  expect(leader.alarms).toEqual([3n, 3n]);
});

test("a new leader ignores an older mismatch once the data agrees", async () => {
  const leader = new PlayedMember();
  leader.damaged.set(10, 8);
  leader.compact(10);
  leader.compact(20);
  await leader.passMinute();
  expect(leader.alarms).toEqual([]);
});

test("of members that start, only the corrupt one is rejected", async () => {
  const [healthy, damaged] = [1n, 3n].map((id) => new PlayedMember(id));
  for (const { damaged: hashes } of [healthy, damaged]) hashes.set(30, 8);
  await healthy.check.checkAtStart();
  expect(healthy.alarms).toEqual([3n]);
  await expect(damaged.check.checkAtStart()).rejects.toThrow(
    "differs at revision 30 from that of m1 (1), m2 (2)",
  );
});

test.each([
  ["earlier", 20],
  ["later", 40],
])("a member that was restored from an %s snapshot than the others is rejected", async (_, revision) => {
  const [healthy, other] = [1n, 3n].map((id) => new PlayedMember(id));
  for (const { revisions } of [healthy, other]) revisions.set("3", revision);
  await healthy.check.checkAtStart();
  expect(healthy.alarms).toEqual([3n]);
  await expect(other.check.checkAtStart()).rejects.toThrow("from that of m1 (1), m2 (2)");
});

test("a member that starts beside a corrupt one waits a while for a third that is still down", async () => {
  const [patient, alone] = [new PlayedMember(), new PlayedMember()];
  const results: string[] = [];
  for (const member of [patient, alone]) {
    member.damaged.set(30, 8);
    member.isSecondDown = true;
    member.check.checkAtStart().then(
      () => results.push("starts"),
      (error: Error) => results.push(error.name),
    );
    await member.pass(5000);
  }
  expect(results).toEqual([]);
  patient.isSecondDown = false;
  for (let seconds = 0; seconds < 60; seconds++)
    for (const member of [patient, alone]) await member.pass(1000);
  expect([results, patient.alarms]).toEqual([["starts", "CorruptDataError"], [3n]]);
});
