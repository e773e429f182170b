// The history of a running member. This background task polls the other members until this one has a history
// ID, tells the peer transport which senders have another one, and stops a member whose peers have gone on
// without its data. decide.ts makes the decisions.

import { assert, type Backoff, backoffMs, crc32c, DiskError, utf8 } from "#base";
import { type History, hexId, type Member, type Membership, votersOf } from "#cluster";
import type { Environment } from "#config";
import type { PeerStatus } from "#peer";
import type { MemberId } from "#proto";
import { BOOTSTRAP_TERM } from "#raft";
import type { Replica } from "#replica";
import type { State } from "#state";
import type { Booted } from "../boot/boot.js";
import { encode } from "../json.js";
import type { Questions } from "../peers.js";
import type { BackgroundTask } from "../tasks/background-task.js";
import { conflictOf, decideAtStart, decideHistory, freshOf, hasReplaced } from "./decide.js";
import {
  EMPTY_BASE,
  type HistoryRecord,
  historyOfDatabase,
  parseRecord,
  UPGRADED,
  writeHistoryToDatabase,
} from "./record.js";
import { describeRecord, OtherHistoryError, REMEDY } from "./texts.js";

/** The interval between polls doubles from the first value to the second, as a Go member never responds. */
const POLLING: Backoff = { firstMs: 50, maxMs: 2000 };
/** How often the rejection of a peer is logged. */
const REMINDER_MS = 10_000;

type Response = { readonly record: HistoryRecord; readonly term: number };

export class MemberHistory implements BackgroundTask {
  /** The durable record as JSON, which this member sends with its requests. */
  claim = "";
  private record: HistoryRecord;
  /** A record that may or may not be in the file, because its write is in flight or has failed. */
  private unwritten: HistoryRecord | undefined;
  private writing: Promise<void> | undefined;
  private isPolling = false;
  private isStopped = false;
  private hasSeenConflict = false;
  private polls = 0;
  private nextPollAt = 0;
  private memberChanges = 0;
  private readonly loggedAt = new Map<MemberId, number>();
  private readonly members: Membership;

  constructor(
    private readonly booted: Pick<
      Booted,
      "clusterId" | "localId" | "historyFile" | "isForced" | "joined" | "origin" | "parentIndex"
    >,
    private readonly state: Pick<State, "alarms" | "auth" | "leases" | "members" | "store">,
    private readonly replica: Replica,
    private readonly ask: Pick<Questions, "peerStatus">,
    private readonly environment: Environment,
  ) {
    const { clusterId, localId: memberId } = booted;
    this.members = state.members;
    this.record = { clusterId, memberId, directory: "", base: "", history: null, directories: [] };
  }

  /** Null until the cluster has a history ID and it is durable here. It does not change after that. */
  get current(): History | null {
    return this.record.history;
  }

  /** Whether the data is from before history IDs, and its log has simply continued since. */
  get isUpgraded(): boolean {
    const { history, directory } = this.record;
    return history === null ? directory === UPGRADED : history.cause === "upgrade";
  }

  /** Must have resolved before the member exchanges any message. */
  async open(): Promise<void> {
    const { clusterId, localId: memberId, historyFile, origin } = this.booted;
    const [file, copy] = [await historyFile.read(), await historyFile.readCopy()];
    const facts = {
      clusterId,
      memberId,
      // A history is that of a log, so the record that has come with the WAL counts.
      stored: copy ?? file,
      inDatabase: historyOfDatabase(origin.backend),
      blankBase: this.blankBase(),
      isForced: this.booted.isForced === true,
      parentIndex: this.booted.parentIndex,
      joined: this.booted.joined?.clusterRecord,
    };
    const { record, isNew } = decideAtStart(facts, freshOf(this.environment));
    const isSaved = [file, copy].every((one) => typeof one === "object" && encode(one) === encode(record));
    try {
      if (isNew) await historyFile.write(record);
      else if (!isSaved) await historyFile.repair(record);
    } catch (error) {
      if (!(facts.isForced && error instanceof DiskError && error.isFull)) throw error;
      // A full disk must not prevent a recovery. The member runs without an ID until a retry succeeds.
      this.environment.logger.warn("failed to save the history ID; retrying", { error });
      this.unwritten = record;
      return;
    }
    this.take(record);
  }

  /**
   * Returns true, and logs why, if the sender of this claim has another history.
   * @param streamTo the member that the sender expects at this address, if it opens a stream
   */
  rejects(claim: string, streamTo?: MemberId): boolean {
    const peer = claim === "" ? undefined : parseRecord(claim);
    const proof = peer && conflictOf(this.record, peer);
    if (peer === undefined || proof === undefined) return false;
    if (this.isFormerMember(peer)) {
      if (streamTo === undefined) return true;
      // Its stream gets through, because the response tells it that it was removed.
      if (peer.history === null || this.mayStopFormerMember(streamTo)) return false;
    }
    this.hasSeenConflict = true;
    this.logConflict(peer, proof);
    return true;
  }

  /** Returns true if the sender of this claim is left over from before a restore or a recovery of this member. */
  hasReplaced(claim = ""): boolean {
    const peer = parseRecord(claim);
    return peer !== undefined && hasReplaced(this.record, peer);
  }

  /** Returns the part of the response to a peer's poll that concerns the history. */
  peerStatusFor(claim: string): Pick<PeerStatus, "history" | "isOtherHistory"> {
    // "No history" would be untrue if the pending write turns out to be durable.
    const history = this.unwritten === undefined ? this.claim : undefined;
    return { history, isOtherHistory: this.rejects(claim) };
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Resolves once no write is in flight, so that the data directory can be released. */
  async settle(): Promise<void> {
    await this.writing;
  }

  onLeadership(): void {
    this.pollSoon();
  }

  onApplied(): void {
    // A leader's snapshot may have replaced the database with one that lacks the history.
    this.copyToDatabase();
    if (this.memberChanges !== this.members.changes) this.pollSoon();
    this.memberChanges = this.members.changes;
    this.onTick(this.environment.clock.now());
  }

  onTick(nowMs: number): void {
    const { hasLeader, hasAppliedInTerm } = this.replica;
    if (this.isStopped || this.isPolling || this.writing !== undefined || nowMs < this.nextPollAt) return;
    if (hasLeader ? this.current !== null || !hasAppliedInTerm : !this.hasSeenConflict) return;
    this.hasSeenConflict = false;
    this.nextPollAt = nowMs + backoffMs(POLLING, this.polls++);
    if (this.unwritten !== undefined) return this.persist(this.unwritten);
    this.isPolling = true;
    this.poll()
      .catch((error: unknown) => this.environment.failure.report(error))
      .finally(() => (this.isPolling = false));
  }

  private pollSoon(): void {
    this.polls = 0;
    this.nextPollAt = 0;
  }

  private async poll(): Promise<void> {
    const { replica, members, record: own } = this;
    const { term, leader, hasLeader, isLeader, localId } = replica;
    // Entries are applied before they are durable, and a blank log beside an ID counts as replaced.
    if (hasLeader) await replica.whenDurable(replica.appliedIndex);
    const listed = otherMembers(members, localId);
    const asked = hasLeader && !isLeader ? listed.filter(({ id }) => id === leader) : listed;
    const responses = await Promise.all(asked.map((member) => this.askMember(member)));
    const isSameList = otherMembers(members, localId).every(({ id }) => listed.some((one) => one.id === id));
    if (this.isStopped || replica.term !== term || replica.leader !== leader || !isSameList) return;
    const foreign = asked.flatMap((member, i) => {
      const record = responses[i]?.record;
      const isForeign = record?.memberId === member.id && conflictOf(own, record) !== undefined;
      return isForeign ? [{ member, record }] : [];
    });
    if (!hasLeader) return this.stopIfOutvoted(foreign);
    const isForeign = (id: MemberId): boolean => foreign.some(({ member }) => member.id === id);
    const others = new Map(asked.map(({ id }, i) => [id, isForeign(id) ? undefined : responses[i]]));
    const inDatabase = historyOfDatabase(this.booted.origin.backend);
    const record = decideHistory({ own, inDatabase, term, leader, others }, freshOf(this.environment));
    if (record !== undefined) this.persist(record);
  }

  private async askMember({ peerUrls }: Member): Promise<Response | undefined> {
    const { clusterId, localId } = this.booted;
    const peerStatus = await this.ask.peerStatus(peerUrls, clusterId, localId);
    if (typeof peerStatus !== "object") return undefined;
    const record = parseRecord(peerStatus.history ?? "");
    return record?.clusterId === clusterId ? { record, term: peerStatus.term } : undefined;
  }

  /** Without a leader, and with a majority of the voters in another history, this member cannot serve again. */
  private stopIfOutvoted(foreign: readonly { member: Member; record: HistoryRecord }[]): void {
    const count = votersOf(foreign.map(({ member }) => member)).length;
    if (count <= votersOf(this.members.list()).length / 2) return;
    this.environment.failure.report(new OtherHistoryError(this.record, foreign));
  }

  /**
   * Returns true for a member whose ID this history has removed. It either has an ancestor's data, or has
   * bootstrapped again on an empty disk, and lacks a history ID because this member has not taken part.
   */
  private isFormerMember({ base, history, memberId }: HistoryRecord): boolean {
    if (!this.members.isRemoved(memberId)) return false;
    if (history === null) return base === EMPTY_BASE && this.replica.hasLeader;
    return this.current?.ancestors.includes(history.id) === true;
  }

  /**
   * If the former member expects another ID here, its cluster may have gone on and replaced this member. A
   * single volume that an operator has abandoned must not stop that cluster.
   */
  private mayStopFormerMember(streamTo: MemberId): boolean {
    const { hasLeader, isOnlyVoter, localId } = this.replica;
    return streamTo === localId || (hasLeader && !isOnlyVoter);
  }

  private persist(record: HistoryRecord): void {
    assert(this.current === null, "the history ID of a running member is replaced");
    assert(this.writing === undefined, "two writes of the history file overlap");
    const { failure, logger } = this.environment;
    this.unwritten = record;
    this.writing = this.booted.historyFile
      .write(record)
      .then(() => this.take(record))
      .catch((error: unknown) => {
        if (error instanceof DiskError) logger.warn("failed to save the history ID; retrying", { error });
        else failure.report(error);
      })
      .finally(() => (this.writing = undefined));
  }

  private take(record: HistoryRecord): void {
    this.record = record;
    this.claim = encode(record);
    this.unwritten = undefined;
    this.copyToDatabase();
    if (record.history === null) return;
    const { id, cause, ancestors } = record.history;
    this.environment.logger.info("the data has a history ID", {
      "history-id": id,
      cause,
      parent: ancestors[0],
    });
  }

  private copyToDatabase(): void {
    const { current } = this;
    const { backend } = this.booted.origin;
    if (current === null || this.isStopped || this.replica.statistics.isInstalling) return;
    if (historyOfDatabase(backend)?.id !== current.id) writeHistoryToDatabase(backend, current);
  }

  private blankBase(): string | null {
    const { contents, snapshot, peers } = this.booted.origin;
    // A member that joins has an empty log, and takes whatever the leader has.
    if (contents === undefined) return peers.length > 0 ? EMPTY_BASE : "";
    if (contents.hardState.term > BOOTSTRAP_TERM) return null;
    if (snapshot === undefined) return EMPTY_BASE;
    // Users, roles and leases change without a new revision.
    const { alarms, auth, leases, store } = this.state;
    const leaseSum = crc32c(0, utf8(leases.list().sort().join())).toString(16);
    // Other restore tools keep alarms that ours clears, and a member with an alarm skips the writes of the others.
    const alarmText = `${alarms.noSpace ? ", NOSPACE alarm" : ""}${alarms.corrupt ? ", CORRUPT alarm" : ""}`;
    // A transaction that reads a compacted revision fails with all its writes.
    const compactionText = store.compactedRevision > 0 ? `, compacted at ${store.compactedRevision}` : "";
    return `a backup of revision ${store.currentRevision} (auth ${auth.enabled ? "on" : "off"} at revision ${auth.revision}, lease checksum ${leaseSum}${compactionText}${alarmText})`;
  }

  private logConflict(peer: HistoryRecord, proof: string): void {
    const { clock, logger } = this.environment;
    // Any process can send a claim, so all senders that are not members share one entry.
    const key = this.members.member(peer.memberId) === undefined ? 0n : peer.memberId;
    if (clock.now() - (this.loggedAt.get(key) ?? Number.NEGATIVE_INFINITY) < REMINDER_MS) return;
    this.loggedAt.set(key, clock.now());
    logger.error("rejected a member that has the data of another history", {
      "remote-peer-id": hexId(peer.memberId),
      reason: proof,
      local: describeRecord(this.record),
      remote: describeRecord(peer),
      remedy: REMEDY,
    });
  }
}

function otherMembers(members: Membership, localId: MemberId): Member[] {
  return members.list().filter(({ id }) => id !== localId);
}
