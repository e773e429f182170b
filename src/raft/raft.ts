// The Raft state of one member (Figure 2 of the paper), its role transitions, and its outgoing messages. The
// protocol rules are functions in other files that take a `Raft`; step.ts dispatches each message to one.
//
// Those functions update the state and queue their output in its fields, from which `RawNode` builds a
// `Ready`. Nothing here does I/O or reads a clock, and randomness comes from the injected `Random`.
//
// Outgoing messages go into two lists. `messages` may be sent immediately. `messagesAfterPersist` may be sent
// only after all earlier state changes are durable (see `DEPENDS_ON_DISK` in messages.ts). The leader's
// acknowledgement of its own entries and a candidate's vote for itself also go through the second list.

import { panic } from "#base";
import { type HardState, type MemberId, MessageType, NO_MEMBER, type RaftMessage } from "#proto";
import type { ResolvedConfig } from "./config.js";
import { Configuration } from "./configuration.js";
import { type LogPosition, RaftLog } from "./log.js";
import { DEPENDS_ON_DISK, describeMember } from "./messages.js";
import { type OpenRead, ReadIndexQueue, type ReadState, Witnesses } from "./read-queue.js";
import { ROLE_NAMES, Role } from "./role.js";
import { Tracker } from "./tracker.js";

/** How often a member has saved a round trip. */
export interface Shortcuts {
  /** Reads confirmed without heartbeats: as the leader (`followerConfirmsReads`), or as a follower (`readWitnesses`). */
  reads: number;
  /** As a follower: entries that it committed before the leader said so (`earlyCommit`). */
  commits: number;
}

export class Raft {
  readonly id: MemberId;
  readonly log: RaftLog;
  readonly tracker: Tracker;

  term = 0;
  vote: MemberId = NO_MEMBER;
  role: Role = Role.Follower;
  leader: MemberId = NO_MEMBER;
  isLearner = false;

  /** The target of the leadership transfer in progress, or NO_MEMBER. */
  transferee: MemberId = NO_MEMBER;
  /** Leader only: no configuration change may be proposed until the entry at this index has been applied. */
  pendingConfIndex = 0;
  /** Leader only: a lower bound on the payload bytes that are appended but not yet applied. */
  uncommittedBytes = 0;
  /** Leader only: reads that are waiting for a quorum to confirm that this member still leads. */
  reads = new ReadIndexQueue();
  /** Leader only: reads that are waiting for the first commit of this term. */
  readsBeforeCommit: RaftMessage[] = [];
  /** Leader only: confirmed reads whose index is announced, but not committed. */
  openReads: OpenRead[] = [];
  /** Follower only: the reads that it confirms itself. */
  witnesses = new Witnesses();
  /** Leader only: the last term in which another member also claimed to be the leader. */
  rivalTerm = 0;

  /**
   * While true, this member neither votes nor campaigns, because it may have lost votes or entries from
   * before its restart. See "Lost or rolled-back disks" in DESIGN.md.
   */
  abstains = false;
  /**
   * A possibly committed entry that a peer has reported. This member votes only for a candidate, itself
   * included, whose log is at least this up to date.
   */
  required: LogPosition = { index: 0, term: 0 };
  /** Where the log ended when this member started. */
  readonly lastIndexAtStart: number;

  /** Leader and candidate: ticks since a quorum last responded, or since the first request was sent. */
  silentTicks = 0;
  ticksAsLeader = 0;
  /** True if this member has no leader and no quorum responds to it, as in a network partition. */
  isCutOff = false;

  /**
   * On a follower or candidate, ticks since the last message from the leader. On the leader, ticks since the
   * last quorum check.
   */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  electionTimeout = 0;

  /** Follower: the log matches that of this term's leader up to here, durably or not (receipts.ts). */
  received = 0;
  /** The durable index that this term's leader has announced (early-commit.ts). */
  announced = 0;

  readonly shortcuts: Shortcuts = { reads: 0, commits: 0 };

  messages: RaftMessage[] = [];
  messagesAfterPersist: RaftMessage[] = [];
  readStates: ReadState[] = [];

  constructor(readonly config: ResolvedConfig) {
    this.id = config.id;
    this.log = new RaftLog(config.storage, config.applyingBytesMax);
    this.lastIndexAtStart = this.log.lastIndex;
    this.tracker = new Tracker(config.inflightMessagesMax, config.inflightBytesMax);
    const { hardState, confState } = config.storage.initialState();
    this.tracker.switchTo(Configuration.fromConfState(confState), this.log.lastIndex);
    this.isLearner = this.tracker.configuration.isLearner(this.id);
    this.load(hardState);
    if (config.applied > 0) this.log.appliedTo(config.applied, 0);
    this.becomeFollower(this.term, NO_MEMBER);
  }

  private load(state: HardState): void {
    if (state.term === 0 && state.vote === NO_MEMBER && state.commit === 0) return;
    const lastIndex = this.log.lastIndex;
    if (state.commit < this.log.committed || state.commit > lastIndex) {
      panic("saved commit index out of range", {
        commit: state.commit,
        first: this.log.committed,
        lastIndex,
      });
    }
    this.log.committed = state.commit;
    this.term = state.term;
    this.vote = state.vote;
  }

  /** True if this member may become leader: it is a voter, and it has no snapshot waiting to be installed. */
  get promotable(): boolean {
    return this.tracker.configuration.voters.has(this.id) && this.log.newSnapshot === undefined;
  }

  /** Fills in the sender and term of a message, and queues it in the appropriate outgoing list. */
  send(m: RaftMessage): void {
    if (m.from === NO_MEMBER) m.from = this.id;
    switch (m.type) {
      // Requests forwarded to the leader carry no term, except that `forward` sets one on this member's own
      // proposals.
      case MessageType.Prop:
      case MessageType.ReadIndex:
        break;
      // The caller sets the term of these messages, because it may differ from the current term.
      case MessageType.Vote:
      case MessageType.VoteResp:
      case MessageType.PreVote:
      case MessageType.PreVoteResp:
        if (m.term === 0) panic("election message without a term", { type: m.type });
        break;
      default:
        m.term = this.term;
    }
    if (this.mustWaitForDisk(m)) this.messagesAfterPersist.push(m);
    else if (m.to === this.id) panic("message to oneself", { type: m.type });
    else this.messages.push(m);
  }

  /** A rejected append promises nothing, and the leader needs it to find out where the logs agree. */
  private mustWaitForDisk({ type, reject }: RaftMessage): boolean {
    if (reject && type === MessageType.AppResp && this.config.runAheadOfStorage) return false;
    return DEPENDS_ON_DISK.has(type);
  }

  // --- roles ---

  private reset(term: number): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = NO_MEMBER;
    }
    this.leader = NO_MEMBER;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.silentTicks = 0;
    this.ticksAsLeader = 0;
    this.electionTimeout = this.config.electionTicks + this.config.random.below(this.config.electionTicks);
    this.transferee = NO_MEMBER;
    this.tracker.votes.clear();
    this.tracker.resetProgress(this.id, this.log.lastIndex);
    this.received = 0;
    this.announced = 0;
    this.openReads = [];
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.reads = new ReadIndexQueue();
    this.readsBeforeCommit = [];
    this.witnesses = new Witnesses();
  }

  becomeFollower(term: number, leader: MemberId): void {
    this.reset(term);
    this.role = Role.Follower;
    this.leader = leader;
    if (leader !== NO_MEMBER) this.isCutOff = false;
    this.logTransition();
  }

  /**
   * Stops abstaining from elections.
   * @param term the highest term that a peer has reported. If it is above this member's term, the member may
   *   have voted in it and lost that vote, so it casts no vote in that term.
   * @param required the last entry in a peer's log that may be committed
   */
  takePart(term: number, required: LogPosition): void {
    this.abstains = false;
    this.required = required;
    if (term <= this.term) return;
    this.becomeFollower(term, NO_MEMBER);
    this.vote = this.id;
  }

  becomeCandidate(termsSkipped = 0): void {
    if (this.role === Role.Leader) panic("invalid transition [leader -> candidate]");
    this.reset(this.term + 1 + termsSkipped);
    this.vote = this.id;
    this.role = Role.Candidate;
    this.logTransition();
  }

  /** Starts a pre-vote. The term and vote do not change, and the election timer keeps running. */
  becomePreCandidate(): void {
    if (this.role === Role.Leader) panic("invalid transition [leader -> pre-candidate]");
    this.tracker.votes.clear();
    this.leader = NO_MEMBER;
    this.role = Role.PreCandidate;
    this.logTransition();
  }

  /** The caller must append the first entry of the term immediately afterwards. */
  becomeLeader(): void {
    if (this.role === Role.Follower) panic("invalid transition [follower -> leader]");
    this.reset(this.term);
    this.leader = this.id;
    this.role = Role.Leader;
    this.isCutOff = false;
    const own = this.tracker.progress.get(this.id);
    if (own === undefined) panic("a leader outside the configuration", { id: this.id });
    own.becomeReplicate();
    own.recentActive = true;
    // Any existing entry could be a configuration change. Instead of scanning the log, allow no new change
    // until all of them are applied.
    this.pendingConfIndex = this.log.lastIndex;
    this.logTransition();
  }

  private logTransition(): void {
    if (!this.config.logger.isEnabled("info")) return;
    const id = describeMember(this.id);
    this.config.logger.info(`${id} became ${ROLE_NAMES[this.role]} at term ${this.term}`);
  }
}
