// Compares the members' data. Members that have applied the same entries have the same hash of the same revision; one that differs
// is damaged, and must stop answering. The leader asks the others for their hashes, and raises the alarm CORRUPT for those
// that differ from a majority. Without a majority the alarm is raised for member 0: the cluster cannot say which data is right.
//
//   at start             before a member serves: against every member that answers   (feature gate InitialCorruptCheck)
//   after a compaction   by the leader, for the revisions whose hashes all keep        (feature gate CompactHashCheck)
//   periodically         by the leader, for the current revision                       (--corrupt-check-time)

import { sleep } from "#base";
import type { Member } from "#cluster";
import { type Environment, featureEnabled } from "#config";
import type { RevisionHash } from "#mvcc";
import type { HashKv } from "#peer";
import { ErrFutureRev, type MemberId, NO_MEMBER, Operation, type Outcome, rpcpb } from "#proto";
import type { Replica } from "#replica";
import { AlarmType, type State } from "#state";
import { confirmed, proposeOwn } from "../own-requests.js";
import type { Questions } from "../peers.js";
import type { HashKvOf } from "../store-hashes.js";
import type { BackgroundTask } from "./background-task.js";

/** At a start, if hashes differ and none has a majority yet: how long to wait for members that do not answer, and how often to ask them. */
const PATIENCE_MS = 30_000;
const ASK_AGAIN_MS = 500;
/** In place of the hash of a member that has applied as much as this one and does not reach the revision. Hashes are not negative. */
const TOO_SHORT = -1;

/** Incomplete: a member has not answered, and those that have agree. */
type Comparison = "equal" | "different" | "incomplete";

/** The answers of members; undefined: the member has no such revision, although it has applied as much as this one. */
type Answers = Map<MemberId, HashKv | undefined>;

/** This member's data differs from what the others have. */
export class CorruptDataError extends Error {
  override readonly name = "CorruptDataError";

  constructor(revision: number, others: readonly Member[]) {
    const names = others.map(({ name, id }) => `${name} (${id.toString(16)})`).join(", ");
    super(
      `the data of this member differs at revision ${revision} from that of ${names}. Remedy: remove this member from the ` +
        "cluster, move its data directory away, and add it again as a new member",
    );
  }
}

export class CorruptionCheck implements BackgroundTask {
  /** Between two checks of the current revision. */
  private readonly intervalMs: number;
  /** Between two checks of the hashes that compactions leave. */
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
    private readonly environment: Pick<Environment, "clock" | "config" | "logger">,
  ) {
    const { clock, config } = environment;
    const { corruptCheckTimeMs, compactHashCheckTimeMs } = config;
    const hasCompactionCheck = featureEnabled(config, "CompactHashCheck");
    this.intervalMs = corruptCheckTimeMs > 0 ? corruptCheckTimeMs : Number.POSITIVE_INFINITY;
    this.compactionIntervalMs = hasCompactionCheck ? compactHashCheckTimeMs : Number.POSITIVE_INFINITY;
    this.nextAt = clock.now() + this.intervalMs;
    this.nextCompactionAt = clock.now() + this.compactionIntervalMs;
  }

  /** With InitialCorruptCheck: compares this member with every other one that answers. All compute their hashes at the same time: each reads all of its
   *  keys, and this member does not serve before. @throws CorruptDataError unless a majority has the same data */
  async checkAtStart(): Promise<void> {
    const { clock, config } = this.environment;
    if (!featureEnabled(config, "InitialCorruptCheck")) return;
    // An image that has just come from the leader is its data, and was checked on arrival.
    if (this.replica.hasInstalledSnapshot) return;
    const others = this.others();
    if (others.length === 0) return;
    const { replica } = this;
    const { localId } = replica;
    const revision = this.state.store.currentRevision;
    const answers: Answers = new Map();
    const askSilent = () => Promise.all(others.map((member) => this.askMember(member, revision, answers)));
    const asked = askSilent();
    const own = await this.hashOf(revision);
    await asked;
    if (own === undefined) return;
    const latest = clock.now() + PATIENCE_MS;
    for (;;) {
      const hashes = await this.comparableHashes(own, answers);
      const guilty = differingFromMajority(hashes, this.voters());
      const isUndecided = guilty.includes(NO_MEMBER);
      if (!isUndecided && !guilty.includes(localId)) return this.accuse(guilty, own, hashes);
      // After a power cut the healthy members need each other's answers: none may give up while another one is still starting.
      const mayWait = isUndecided && answers.size < others.length && clock.now() < latest;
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

  /** From the newest hash down to the first that says whether all data agrees: it covers what the older ones do. One that differs is compared
   *  again the next time, so that an alarm which is disarmed too early comes back. */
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
    const own = await this.hashOf(this.state.store.currentRevision);
    if (own !== undefined) await this.compare(own);
  }

  /** Asks every other member for its hash, and raises the alarm for those that differ. */
  private async compare(own: RevisionHash): Promise<Comparison> {
    const { logger } = this.environment;
    const others = this.others();
    const answers: Answers = new Map();
    for (const member of others) await this.askMember(member, own.revision, answers);
    const hashes = await this.comparableHashes(own, answers);
    const guilty = differingFromMajority(hashes, this.voters());
    this.accuse(guilty, own, hashes);
    if (guilty.length === 0 && hashes.size > 1)
      logger.info("finished a check of the members' data", { revision: own.revision, members: hashes.size });
    if (guilty.length > 0) return "different";
    return hashes.size === others.length + 1 ? "equal" : "incomplete";
  }

  /** Raises the alarm for damaged members. */
  private accuse(
    guilty: readonly MemberId[],
    { revision, compactRevision }: RevisionHash,
    hashes: ReadonlyMap<MemberId, number>,
  ): void {
    for (const id of guilty) {
      this.environment.logger.error("the data of members differs", {
        revision,
        "compact-revision": compactRevision,
        "member-id": id.toString(16),
        hashes: [...hashes].map(([member, hash]) => `${member.toString(16)}:${hash}`),
      });
      this.raise(id);
    }
  }

  /** Adds the answer of a member that has not given one yet. */
  private async askMember({ id, peerUrls }: Member, revision: number, answers: Answers): Promise<void> {
    if (answers.has(id)) return;
    const hash = (): Promise<Outcome<HashKv>> =>
      this.ask.hashKv(peerUrls, this.replica.origin.clusterId, revision);
    let answer = await hash();
    // It may lag. The other question is answered by a member that has applied what is committed, and so all that this one has.
    if (isTooShort(answer) && (await this.ask.isDowngradeEnabled(peerUrls)).ok) {
      answer = await hash();
      if (isTooShort(answer)) answers.set(id, undefined);
    }
    if (answer.ok) answers.set(id, answer.value);
  }

  /**
   * This member's hash and those of the others, without the ones whose data was compacted at another revision. Members whose snapshots were
   * made at different times agree in all that both have, so the revisions count too.
   */
  private async comparableHashes(own: RevisionHash, answers: Answers): Promise<Map<MemberId, number>> {
    const { replica, state } = this;
    const hashes = new Map([[replica.localId, own.hash]]);
    const isAhead = (answer: HashKv | undefined): boolean =>
      answer !== undefined && answer.revision > state.store.currentRevision;
    // What a member had applied when it answered is committed. After this read it is applied here as well.
    const hasAll = [...answers.values()].some(isAhead) && (await confirmed(replica)) === undefined;
    for (const [id, answer] of answers) {
      if (answer === undefined) hashes.set(id, TOO_SHORT);
      else if (hasAll && isAhead(answer)) hashes.set(id, -answer.revision);
      else if (answer.compactRevision === own.compactRevision) hashes.set(id, answer.hash);
    }
    return hashes;
  }

  private async hashOf(revision: number): Promise<RevisionHash | undefined> {
    const hash = await this.hashKv(revision);
    return hash.ok ? hash.value : undefined;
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
    // What is lost is found again by the next check.
    proposeOwn(this.replica, Operation.Alarm, { memberID, action, alarm: AlarmType.CORRUPT });
  }
}

function isTooShort(answer: Outcome<HashKv>): boolean {
  return !answer.ok && answer.error === ErrFutureRev;
}

/**
 * The members, learners included, whose hash is not that of a majority of the voters.
 * @param voters all, those without a hash included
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
