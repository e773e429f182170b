// Detects data corruption by comparing hashes between members. Members that have applied the same entries
// have the same hash at the same revision, so one that differs is corrupt and must stop serving. The CORRUPT
// alarm is raised for the members that differ from a majority. If no hash has a majority, it is raised for
// member 0, because the cluster cannot tell which data is right. There are three checks:
//
// - At startup, before serving, a member compares itself with all that respond (gate InitialCorruptCheck).
// - After compactions, the leader compares the hashes that they recorded (gate CompactHashCheck).
// - Periodically, the leader compares the current revision (--corrupt-check-time).

import { sleep } from "#base";
import type { Member } from "#cluster";
import { type Environment, featureEnabled } from "#config";
import type { RevisionHash } from "#mvcc";
import type { HashKv } from "#peer";
import { ErrFutureRev, type MemberId, NO_MEMBER, Operation, type Outcome, rpcpb } from "#proto";
import type { Replica } from "#replica";
import { AlarmType, type State } from "#state";
import type { Audited } from "../audit/audit-log.js";
import { describeAlarm } from "../audit/rules.js";
import { confirmed, proposeOwn } from "../own-requests.js";
import type { Questions } from "../peers.js";
import type { HashKvOf } from "../store-hashes.js";
import type { BackgroundTask } from "./background-task.js";

/**
 * If hashes differ at startup and none has a majority yet: how long to wait for members that do not respond,
 * and how often to retry.
 */
const STARTUP_WAIT_MS = 30_000;
const ASK_AGAIN_MS = 500;
/**
 * Stands in for the hash of a member that has applied the same entries but lacks the revision. Real hashes
 * are never negative.
 */
const TOO_SHORT = -1;

/** "incomplete" means that some member has not responded, and that all others agree. */
type Comparison = "equal" | "different" | "incomplete";

/**
 * The responses by member. Undefined means that it lacks the revision, although it has applied the same
 * entries.
 */
type Responses = Map<MemberId, HashKv | undefined>;

/** This member's data differs from what the others have. */
export class CorruptDataError extends Error {
  override readonly name = "CorruptDataError";

  constructor(revision: number, others: readonly Member[]) {
    const names = others.map(({ name, id }) => `${name} (${id.toString(16)})`).join(", ");
    super(
      `the data of this member differs at revision ${revision} from that of ${names}. Remedy: keep a copy of its data ` +
        "directory. If the others were restored or started from old copies, this member may have writes that they lack. " +
        "Otherwise remove it from the cluster, move its data directory away, and add it again as a new member",
    );
  }
}

export class CorruptionCheck implements BackgroundTask {
  /** The interval between checks of the current revision. */
  private readonly intervalMs: number;
  /** The interval between checks of the hashes that compactions record. */
  private readonly compactionIntervalMs: number;
  private nextAt: number;
  private nextCompactionAt: number;
  /** Compaction revision up to which all members have the same data. */
  private checkedRevision = 0;
  private isRunning = false;

  constructor(
    private readonly state: State,
    private readonly replica: Replica,
    private readonly ask: Questions,
    private readonly hashKv: HashKvOf,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger"> & Audited,
  ) {
    const { clock, config } = environment;
    const { corruptCheckTimeMs, compactHashCheckTimeMs } = config;
    const hasCompactionCheck = featureEnabled(config, "CompactHashCheck");
    this.intervalMs = corruptCheckTimeMs > 0 ? corruptCheckTimeMs : Number.POSITIVE_INFINITY;
    this.compactionIntervalMs = hasCompactionCheck ? compactHashCheckTimeMs : Number.POSITIVE_INFINITY;
    this.nextAt = clock.now() + this.intervalMs;
    this.nextCompactionAt = clock.now() + this.compactionIntervalMs;
  }

  /**
   * With InitialCorruptCheck, compares this member with every other one that responds. All hashes are
   * computed in parallel, because each reads all keys and this member does not serve until then.
   * @throws CorruptDataError if this member's data differs from the majority's, or no hash has a majority
   */
  async checkAtStart(): Promise<void> {
    const { clock, config } = this.environment;
    if (!featureEnabled(config, "InitialCorruptCheck")) return;
    // A snapshot that has just come from the leader is the leader's data, and was verified on arrival.
    if (this.replica.hasInstalledSnapshot) return;
    const others = this.others();
    if (others.length === 0) return;
    const { replica } = this;
    const { localId } = replica;
    const revision = this.state.store.currentRevision;
    const responses: Responses = new Map();
    const askSilent = () => Promise.all(others.map((member) => this.askMember(member, revision, responses)));
    const asked = askSilent();
    const hashed = await this.hashKv(revision);
    await asked;
    if (!hashed.ok) return;
    const own = hashed.value;
    const latest = clock.now() + STARTUP_WAIT_MS;
    for (;;) {
      const hashes = await this.comparableHashes(own, responses);
      const corrupt = differingFromMajority(hashes, this.voters());
      const isUndecided = corrupt.includes(NO_MEMBER);
      if (!isUndecided && !corrupt.includes(localId)) return this.reportCorrupt(corrupt, own, hashes);
      // After a power outage the healthy members need each other's hashes, so none may give up while another
      // one is still starting.
      const mayWait = isUndecided && responses.size < others.length && clock.now() < latest;
      if (!mayWait || replica.isStopped) {
        const differing = others.filter(({ id }) => (hashes.get(id) ?? own.hash) !== own.hash);
        throw new CorruptDataError(own.revision, differing);
      }
      await sleep(clock, ASK_AGAIN_MS);
      await askSilent();
    }
  }

  onTick(nowMs: number): void {
    if (this.isRunning || !this.replica.isLeader) return;
    if (nowMs >= this.nextCompactionAt) {
      this.nextCompactionAt = nowMs + this.compactionIntervalMs;
      this.run(this.checkCompactions());
    } else if (nowMs >= this.nextAt) {
      this.nextAt = nowMs + this.intervalMs;
      this.run(this.checkCurrent());
    }
  }

  private run(check: Promise<void>): void {
    this.isRunning = true;
    check
      .catch((error: unknown) => {
        this.environment.logger.warn("failed to compare the members' data", { error: String(error) });
      })
      .finally(() => {
        this.isRunning = false;
      });
  }

  /**
   * Compares from the newest hash backwards until one is conclusive, since it covers the older ones. A hash
   * that differs is compared again next time, so an alarm that is disarmed too early is raised again.
   */
  private async checkCompactions(): Promise<void> {
    const hashes = this.state.store
      .compactionHashes()
      .filter(({ revision }) => revision > this.checkedRevision)
      .reverse();
    let checked = 0;
    let result: Comparison = "incomplete";
    while (result === "incomplete" && checked < hashes.length) {
      const own = hashes[checked++];
      result = await this.compare(own);
      if (result === "equal") this.checkedRevision = own.revision;
    }
    this.environment.logger.info("finished compaction hash check", { "number-of-hashes-checked": checked });
  }

  private async checkCurrent(): Promise<void> {
    const error = await confirmed(this.replica);
    if (error !== undefined) throw new Error(error.message);
    const own = await this.hashKv(this.state.store.currentRevision);
    if (own.ok) await this.compare(own.value);
  }

  /** Asks every other member for its hash, and raises the alarm for those that differ. */
  private async compare(own: RevisionHash): Promise<Comparison> {
    const { logger } = this.environment;
    const others = this.others();
    const responses: Responses = new Map();
    for (const member of others) await this.askMember(member, own.revision, responses);
    const hashes = await this.comparableHashes(own, responses);
    const corrupt = differingFromMajority(hashes, this.voters());
    this.reportCorrupt(corrupt, own, hashes);
    if (corrupt.length === 0 && hashes.size > 1)
      logger.info("finished a check of the members' data", { revision: own.revision, members: hashes.size });
    if (corrupt.length > 0) return "different";
    return hashes.size === others.length + 1 ? "equal" : "incomplete";
  }

  /** Logs the mismatch, and raises the alarm for the corrupt members. */
  private reportCorrupt(
    corrupt: readonly MemberId[],
    { revision, compactRevision }: RevisionHash,
    hashes: ReadonlyMap<MemberId, number>,
  ): void {
    for (const id of corrupt) {
      this.environment.logger.error("the data of members differs", {
        revision,
        "compact-revision": compactRevision,
        "member-id": id.toString(16),
        hashes: [...hashes].map(([member, hash]) => `${member.toString(16)}:${hash}`),
      });
      this.raise(id);
    }
  }

  /** Fetches the hash of a member that has not responded yet. */
  private async askMember({ id, peerUrls }: Member, revision: number, responses: Responses): Promise<void> {
    if (responses.has(id)) return;
    const hash = (): Promise<Outcome<HashKv>> =>
      this.ask.hashKv(peerUrls, this.replica.origin.clusterId, revision);
    let response = await hash();
    // The member may just lag. The downgrade query is a linearizable read, so once it has responded to that,
    // it has applied everything that this member has.
    if (isTooShort(response) && (await this.ask.isDowngradeEnabled(peerUrls)).ok) {
      response = await hash();
      if (isTooShort(response)) responses.set(id, undefined);
    }
    if (response.ok) responses.set(id, response.value);
  }

  /**
   * Returns this member's hash and those of the others, except for members that have compacted at another
   * revision. Members that were restored from different snapshots can agree on the revisions that both have,
   * so their current revisions are compared too.
   */
  private async comparableHashes(own: RevisionHash, responses: Responses): Promise<Map<MemberId, number>> {
    const { replica, state } = this;
    const hashes = new Map([[replica.localId, own.hash]]);
    const isAhead = (response: HashKv | undefined): boolean =>
      response !== undefined && response.revision > state.store.currentRevision;
    // Whatever a member had applied when it responded is committed, so after this read it is applied here
    // too.
    const hasAll = [...responses.values()].some(isAhead) && (await confirmed(replica)) === undefined;
    for (const [id, response] of responses) {
      if (response === undefined) hashes.set(id, TOO_SHORT);
      else if (hasAll && isAhead(response)) hashes.set(id, -response.revision);
      else if (response.compactRevision === own.compactRevision) hashes.set(id, response.hash);
    }
    return hashes;
  }

  private voters(): MemberId[] {
    return this.state.members.list().flatMap(({ id, isLearner }) => (isLearner ? [] : [id]));
  }

  private others(): Member[] {
    return this.state.members.list().filter(({ id }) => id !== this.replica.localId);
  }

  private raise(memberID: MemberId): void {
    if (this.state.alarms.isActive(memberID, AlarmType.CORRUPT)) return;
    const action = rpcpb.AlarmRequest_AlarmAction.ACTIVATE;
    const fields = { memberID, action, alarm: AlarmType.CORRUPT };
    // If the proposal is lost, the next check raises the alarm again.
    proposeOwn(this.replica, Operation.Alarm, fields, (error) =>
      this.environment.auditLog?.record("Alarm", "server", error, (line) => describeAlarm(line, fields)),
    );
  }
}

function isTooShort(response: Outcome<HashKv>): boolean {
  return !response.ok && response.error === ErrFutureRev;
}

/**
 * Returns the members, including learners, whose hash differs from that of a majority of the voters.
 * @param voters all voters, including those without a hash
 * @returns member 0 if hashes differ and none has a majority
 */
export function differingFromMajority(
  hashes: ReadonlyMap<MemberId, number>,
  voters: readonly MemberId[],
): MemberId[] {
  const all = new Set(hashes.values());
  if (all.size <= 1) return [];
  const right = [...all].find(
    (hash) => voters.filter((id) => hashes.get(id) === hash).length > voters.length / 2,
  );
  if (right === undefined) return [NO_MEMBER];
  return [...hashes].filter(([, hash]) => hash !== right).map(([id]) => id);
}
