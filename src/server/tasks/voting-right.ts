// Keeps a member that has just started from voting until it is known not to have lost data. This task polls
// the other members for what they know about it, and carries out the decision of voting/judge.ts: vote, keep
// waiting, or stop with an error. voting/DESIGN.md explains why.

import { assert } from "#base";
import { hexId, type Member, type Membership, parseMembers, votersOf } from "#cluster";
import type { Environment } from "#config";
import type { PeerAddress, PeerStatus } from "#peer";
import { EntryType, type MemberId } from "#proto";
import { BOOTSTRAP_TERM, type LogPosition } from "#raft";
import type { Replica } from "#replica";
import type { Booted } from "../boot/boot.js";
import type { MemberHistory } from "../history/member-history.js";
import { rejectionError } from "../lost-data.js";
import { knownMembers, type Questions } from "../peers.js";
import { askPeerStatus } from "../voting/ask-peer-status.js";
import {
  type AtStart,
  type Evidence,
  isRelevant,
  judge,
  NOTHING,
  PROOF_TIMEOUTS,
  type Rejection,
  type Vote,
} from "../voting/judge.js";
import type { BackgroundTask } from "./background-task.js";

/**
 * The polling interval for a member that has not responded. A poll does not wait for the previous one,
 * because a request to a machine that is still booting can hang for a long time.
 */
const ASK_AGAIN_MS = 250;
/**
 * For this many election timeouts without a leader, this member votes only for a log that contains the last
 * entry of every log that it has heard of. Those entries may be committed although no member knows it yet. A
 * member with a longer log wins an election within a few timeouts. If it is gone, the others must continue
 * without the entries that only it had.
 */
const WHOLE_LOG_TIMEOUTS = 10;
/** How many senders' URLs are remembered. This is more than a cluster has members. */
const SENDERS_MAX = 16;

export class VotingRight implements BackgroundTask {
  private readonly responses = new Map<MemberId, PeerStatus>();
  /** The peer URLs that other members have announced for themselves. */
  private readonly senders = new Map<MemberId, readonly string[]>();
  private isDecided = false;
  private atStart: AtStart = {
    lastAtStart: NOTHING,
    committedAtStart: NOTHING,
    wasRestored: false,
    hadPublished: false,
    isOnlyVoter: false,
  };
  private startedAt = 0;
  private askedAt = Number.NEGATIVE_INFINITY;
  private hasWarned = false;
  private requiredWithoutLeader: LogPosition | undefined;
  private leaderlessSince = 0;

  constructor(
    private readonly booted: Pick<Booted, "clusterId" | "isForced" | "joined" | "learned"> & {
      readonly origin: Pick<Booted["origin"], "snapshot">;
    },
    private readonly members: Membership,
    private readonly replica: Replica,
    private readonly history: Pick<MemberHistory, "hasReplaced">,
    private readonly ask: Questions,
    private readonly environment: Pick<Environment, "clock" | "config" | "failure" | "logger">,
  ) {}

  start(): void {
    const { replica, members, booted } = this;
    const { clock } = this.environment;
    const lastAtStart = replica.node.last;
    this.atStart = {
      lastAtStart,
      committedAtStart: replica.node.committed,
      wasRestored: lastAtStart.term <= BOOTSTRAP_TERM && booted.origin.snapshot !== undefined,
      hadPublished: (members.member(replica.localId)?.clientUrls.length ?? 0) > 0,
      isOnlyVoter: replica.isOnlyVoter && !hasUnappliedChange(replica),
    };
    this.startedAt = clock.now();
    // With --force-new-cluster, the operator has declared the other members lost.
    if (booted.isForced) this.isDecided = true;
    else replica.abstain();
    this.onTick(this.startedAt);
  }

  stop(): void {
    this.isDecided = true;
    this.requiredWithoutLeader = undefined;
  }

  onApplied(): void {
    // The members of a new cluster are known now.
    if (!this.isDecided) this.onTick(this.environment.clock.now());
  }

  onTick(nowMs: number): void {
    if (this.isDecided) return this.relax(nowMs);
    if (nowMs - this.askedAt >= ASK_AGAIN_MS)
      for (const member of this.others()) {
        this.askedAt = nowMs;
        if (!this.responses.has(member.id)) this.askMember(member);
      }
    this.decide();
  }

  /**
   * Called when an entry that this member has proposed since its start is applied here, which proves that its
   * log is complete. The other members' responses are no longer needed. Earlier ones may have named entries
   * that were lost, so their requirements are dropped too.
   */
  onConfirmed(): void {
    this.isDecided = true;
    this.requiredWithoutLeader = undefined;
    this.replica.takePart(0, NOTHING);
  }

  /**
   * Records the sender of a message. The members and their URLs may have changed while this one was down, and
   * this lets it poll those that ask for its vote anyway.
   */
  onSender(address: PeerAddress): void {
    const { id, peerUrls } = address;
    // A removed member that is still running has outdated information.
    if (this.members.isRemoved(id)) return;
    if (this.isDecided) return this.suspect(address);
    if (this.senders.has(id) || this.senders.size < SENDERS_MAX) this.senders.set(id, peerUrls);
  }

  /**
   * Investigates a message from a member that this sole voter does not know. It suggests that this member's
   * data is new, or from before the sender was added. It would then lead a cluster of one, while the others
   * have no quorum without it and cannot overrule it.
   */
  private suspect({ id, peerUrls }: PeerAddress): void {
    const { clock, failure } = this.environment;
    if (this.booted.isForced || !this.isStranger(id) || this.timeouts >= PROOF_TIMEOUTS) return;
    const now = clock.now();
    if (now - this.askedAt < ASK_AGAIN_MS) return;
    this.askedAt = now;
    this.askStranger({ id, peerUrls }).catch((error: unknown) => failure.report(error));
  }

  private isStranger(id: MemberId): boolean {
    return this.replica.readableNow && this.members.member(id) === undefined;
  }

  private async askStranger({ id, peerUrls }: PeerAddress): Promise<void> {
    const { ask, booted, replica } = this;
    const [peerStatus, list] = await Promise.all([
      ask.peerStatus(peerUrls, booted.clusterId, replica.localId),
      ask.members(peerUrls),
    ]);
    if (peerStatus === undefined || peerStatus === "unsupported" || !this.isStranger(id)) return;
    if (this.history.hasReplaced(peerStatus.history)) return;
    const decision = judge(this.evidence, new Map([[id, peerStatus]]), this.timeouts);
    if (decision.do !== "refuse") return;
    const all = list.ok ? (parseMembers(list.value.json) ?? []) : [];
    // Otherwise each restart would serve again until the others have reconnected.
    if (booted.joined !== undefined) await booted.joined.recordRivals([{ peerUrls }, ...all]);
    this.reject(decision, all);
  }

  /** The number of election timeouts since the start. */
  private get timeouts(): number {
    const { clock, config } = this.environment;
    return (clock.now() - this.startedAt) / config.electionTimeoutMs;
  }

  /** The members, as far as this one knows. */
  get known(): readonly Member[] {
    return knownMembers(this.members, this.booted.learned);
  }

  private get evidence(): Evidence {
    const { replica, atStart, known } = this;
    const { last, configuration } = replica.node;
    const { incoming, outgoing } = configuration.voters;
    const halves = [incoming.ids, outgoing.ids].filter((ids) => ids.length > 0);
    const learned = votersOf(this.booted.learned).map(({ id }) => id);
    return {
      ...atStart,
      id: replica.localId,
      last,
      isOnlyVoter: atStart.isOnlyVoter || replica.readableNow,
      voters: halves.length > 0 ? halves : [learned],
      members: known.map(({ id }) => id),
    };
  }

  private others(): readonly PeerAddress[] {
    const urls = new Map(this.known.map(({ id, peerUrls }) => [id, peerUrls]));
    for (const [id, told] of this.senders) urls.set(id, [...new Set([...(urls.get(id) ?? []), ...told])]);
    urls.delete(this.replica.localId);
    return [...urls].map(([id, peerUrls]) => ({ id, peerUrls }));
  }

  private askMember(member: PeerAddress): void {
    const { clusterId } = this.booted;
    const { hadPublished } = this.atStart;
    askPeerStatus(this.ask, member, { clusterId, id: this.replica.localId, hadPublished }).then(
      (response) => {
        if (response === undefined || this.isDecided || !isRelevant(response, this.replica.node.last)) return;
        this.responses.set(member.id, response);
        this.decide();
      },
      (error: unknown) => this.environment.failure.report(error),
    );
  }

  private decide(): void {
    assert(!this.isDecided, "the right to vote is decided twice");
    const decision = judge(this.evidence, this.responses, this.timeouts);
    if (decision.do === "vote") return this.grant(decision);
    if (decision.do === "refuse") return this.reject(decision, this.known);
    if (this.timeouts >= 1 && !this.hasWarned) this.warnOfWaiting();
  }

  private grant({ term, required, requiredWithoutLeader, rank }: Vote): void {
    this.isDecided = true;
    this.requiredWithoutLeader = requiredWithoutLeader;
    this.leaderlessSince = this.environment.clock.now();
    this.replica.takePart(term, required);
    if (rank !== undefined) this.replica.onAllStarted(rank);
  }

  /** @param members all known members of the cluster */
  private reject(rejection: Rejection, members: readonly Member[]): void {
    const { localId } = this.replica;
    this.isDecided = true;
    const self = this.known.find(({ id }) => id === localId) ?? { id: localId, name: "", peerUrls: [] };
    this.environment.failure.report(rejectionError(rejection, self, members));
  }

  private relax(nowMs: number): void {
    const { requiredWithoutLeader, replica } = this;
    if (requiredWithoutLeader === undefined) return;
    if (replica.hasLeader) this.leaderlessSince = nowMs;
    if (nowMs - this.leaderlessSince < WHOLE_LOG_TIMEOUTS * this.environment.config.electionTimeoutMs) return;
    this.requiredWithoutLeader = undefined;
    replica.takePart(0, requiredWithoutLeader);
  }

  private warnOfWaiting(): void {
    this.hasWarned = true;
    if (this.replica.hasLeader) return;
    const silent = this.others().filter(({ id }) => !this.responses.has(id));
    this.environment.logger.warn("waiting for other members before this one votes", {
      "local-member-id": hexId(this.replica.localId),
      waiting: silent.map(({ id, peerUrls }) => `${hexId(id)}=${peerUrls.join(",")}`),
      remedy:
        "start them, or check why they are unreachable; only if the quorum is permanently lost, continue with one member: `etcdutl recover`",
    });
  }
}

/** Whether the log contains membership changes that are not applied yet. */
function hasUnappliedChange({ appliedIndex, driver: { storage } }: Replica): boolean {
  const unapplied = storage.entries(appliedIndex + 1, storage.lastIndex() + 1, Number.POSITIVE_INFINITY);
  return unapplied === undefined || unapplied.some(({ type }) => type !== EntryType.Normal);
}
