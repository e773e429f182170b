// An optional wrapper around the links to other members that halves the messages of sequential writes. Raft
// allows any message to be late or lost, so the wrapper affects only timing (docs/development/mechanisms.md
// has the gain).
//
// A write takes two round trips to each follower: the entry and its acknowledgement, and then a "commit
// update" (an append without entries that carries the new commit index) and the same acknowledgement again.
//
//   - A follower does not send that second acknowledgement.
//   - While writes follow each other closely, the leader holds a commit update for up to
//     COMMIT_UPDATE_DELAY_MS, and drops it if the next append comes first, because that carries the commit
//     index too.
//   - It then also holds the announcement of its durable index (raft/early-commit.ts), until a commit index
//     supersedes it.
//
// Neither is held when a client of the follower waits for it: when the follower has forwarded the
// write, or when any other message goes to it, such as the response to a ReadIndex. Entries are never held.

import type { Clock, Timer } from "#base";
import { type MemberId, MessageType, type RaftMessage } from "#proto";
import { COMMIT_UPDATE_DELAY_MS } from "./limits.js";
import type { Links } from "./ports.js";

/**
 * Updates are held once this many were closely followed by an append. One that was held in vain costs as
 * many, so a client that waits for the watch event of each write on another member is rarely delayed.
 */
const CREDIT_NEEDED = 8;
const CREDIT_MAX = 4 * CREDIT_NEEDED;

/** What the leader has sent to one follower, and what it holds for it. */
class Follower {
  /** The last append that was not a commit update. */
  lastAppend: RaftMessage | undefined = undefined;
  /** When Raft made the first commit update after `lastAppend`; undefined if it has made none. */
  updatedAtMs: number | undefined = undefined;
  held: RaftMessage | undefined = undefined;
  heldAnnouncement: RaftMessage | undefined = undefined;
  /** The highest commit index that the follower has been sent, or can work out from an announcement. */
  sentCommit = 0;
  sentAnnouncement = 0;
  /** A client of the follower waits until the follower knows that this index is committed. */
  awaitedIndex = 0;
  credit = 0;

  isCommitUpdate({ entries, index, term }: RaftMessage): boolean {
    const last = this.lastAppend;
    return entries.length === 0 && last?.term === term && index === last.index + last.entries.length;
  }

  get mayHold(): boolean {
    return this.credit >= CREDIT_NEEDED && this.sentCommit >= this.awaitedIndex;
  }

  /** Moves what is held to `outgoing`. */
  release(outgoing: RaftMessage[]): void {
    if (this.heldAnnouncement !== undefined) {
      this.sentAnnouncement = this.heldAnnouncement.index;
      outgoing.push(this.heldAnnouncement);
      this.heldAnnouncement = undefined;
    }
    if (this.held === undefined) return;
    this.sentCommit = this.held.commit;
    outgoing.push(this.held);
    this.held = undefined;
  }
}

export class CommitUpdates {
  private readonly followers = new Map<MemberId, Follower>();
  private timer: Timer | undefined;
  /** The highest commit index in the appends that this member has received. */
  private leaderCommit = 0;
  /** This member's last acknowledgement, and `leaderCommit` when that was sent. */
  private lastAck: RaftMessage | undefined;
  private commitAtLastAck = 0;

  constructor(
    private readonly links: Pick<Links, "send">,
    private readonly clock: Clock,
  ) {}

  /** Records that a follower has forwarded proposals, with which the log now ends at `lastIndex`. */
  onForwarded(from: MemberId, lastIndex: number): void {
    const follower = this.followers.get(from);
    if (follower !== undefined) follower.awaitedIndex = lastIndex;
  }

  /** Takes note of any other message from another member. */
  onReceived({ type, from, commit, index, reject }: RaftMessage): void {
    if (type === MessageType.App) this.leaderCommit = Math.max(this.leaderCommit, commit);
    const follower = type === MessageType.AppResp && !reject ? this.followers.get(from) : undefined;
    if (follower !== undefined)
      follower.sentCommit = Math.max(follower.sentCommit, Math.min(index, follower.sentAnnouncement));
  }

  /** Sends the messages, except for those that can be held or dropped. */
  send(messages: readonly RaftMessage[]): void {
    const outgoing: RaftMessage[] = [];
    for (const message of messages) {
      if (message.type === MessageType.App) this.sendAppend(message, outgoing);
      else if (isAnnouncement(message)) this.announce(message, outgoing);
      else if (message.type !== MessageType.AppResp || !this.isRedundantAck(message)) {
        const follower = this.followers.get(message.to);
        if (follower !== undefined && message.type === MessageType.ReadIndexResp)
          follower.awaitedIndex = Math.max(follower.awaitedIndex, message.index);
        follower?.release(outgoing);
        outgoing.push(message);
      }
    }
    this.transmit(outgoing);
  }

  /** Sends all held updates and forgets the followers. To be called before the set of members changes. */
  reset(): void {
    const outgoing: RaftMessage[] = [];
    for (const follower of this.followers.values()) follower.release(outgoing);
    this.followers.clear();
    this.transmit(outgoing);
  }

  stop(): void {
    this.clock.clearTimer(this.timer);
  }

  /**
   * Whether an acknowledgement only repeats the last one after a commit update. A leader that has lost the
   * last one asks again after each heartbeat. The commit index cannot be new every time, so it does get a
   * response.
   */
  private isRedundantAck(ack: RaftMessage): boolean {
    const { lastAck, commitAtLastAck } = this;
    this.lastAck = ack.reject ? undefined : ack;
    this.commitAtLastAck = this.leaderCommit;
    const isRepeated = !ack.reject && lastAck?.term === ack.term && lastAck.index === ack.index;
    return isRepeated && this.commitAtLastAck > commitAtLastAck;
  }

  /** Both followers get an announcement together, or one would lag a round trip behind the other one's clients. */
  private transmit(outgoing: RaftMessage[]): void {
    if (outgoing.some(isAnnouncement))
      for (const follower of this.followers.values())
        if (follower.heldAnnouncement !== undefined) follower.release(outgoing);
    if (outgoing.length > 0) this.links.send(outgoing);
  }

  private announce(announcement: RaftMessage, outgoing: RaftMessage[]): void {
    const follower = this.followerOf(announcement.to);
    follower.heldAnnouncement = announcement;
    if (!follower.mayHold) follower.release(outgoing);
  }

  private sendAppend(append: RaftMessage, outgoing: RaftMessage[]): void {
    const follower = this.followerOf(append.to);
    const nowMs = this.clock.now();
    // Either kind of append supersedes the held update.
    follower.held = undefined;
    if (append.commit >= (follower.heldAnnouncement?.index ?? 0)) follower.heldAnnouncement = undefined;
    if (follower.isCommitUpdate(append)) {
      follower.updatedAtMs ??= nowMs;
      if (follower.mayHold) {
        follower.held = append;
        this.timer ??= this.clock.setTimer(COMMIT_UPDATE_DELAY_MS, this.releaseDue);
        return;
      }
    } else {
      const { updatedAtMs } = follower;
      const followsClosely = updatedAtMs !== undefined && nowMs - updatedAtMs <= COMMIT_UPDATE_DELAY_MS;
      if (followsClosely && follower.credit < CREDIT_MAX) follower.credit++;
      follower.lastAppend = append;
      follower.updatedAtMs = undefined;
    }
    follower.sentCommit = append.commit;
    outgoing.push(append);
  }

  private followerOf(id: MemberId): Follower {
    let follower = this.followers.get(id);
    if (follower === undefined) {
      follower = new Follower();
      this.followers.set(id, follower);
    }
    return follower;
  }

  private readonly releaseDue = (): void => {
    const nowMs = this.clock.now();
    const outgoing: RaftMessage[] = [];
    let nextDueMs = Number.POSITIVE_INFINITY;
    for (const follower of this.followers.values()) {
      if (follower.held === undefined) continue;
      const dueMs = follower.updatedAtMs! + COMMIT_UPDATE_DELAY_MS;
      if (dueMs > nowMs) nextDueMs = Math.min(nextDueMs, dueMs);
      else {
        follower.release(outgoing);
        follower.credit -= CREDIT_NEEDED;
      }
    }
    this.timer = Number.isFinite(nextDueMs)
      ? this.clock.setTimer(Math.max(1, nextDueMs - nowMs), this.releaseDue)
      : undefined;
    this.transmit(outgoing);
  };
}

function isAnnouncement({ type, index }: RaftMessage): boolean {
  return type === MessageType.Heartbeat && index > 0;
}
