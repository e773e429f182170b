// Spares members messages; Raft allows for any of them to be late or lost. A write takes two rounds: the entry and its acknowledgement, then a
// notice, which is an append without entries for the commit index, and the same acknowledgement again. That one is never sent.
//
// While writes follow one another, two kinds of append wait up to `NOTICE_WAIT_MS` for the next write's, which says all that they do:
//
//   - A notice is dropped when the next write comes.
//   - The append for a follower that the majority does not need (thrift.ts) becomes one with the next append.
//
// Neither waits when a client waits for it, as the member has forwarded a proposal; nor when the last ones were not soon followed by a
// write. Any other message to the member, such as the answer to its read, takes the waiting one along.

import type { Clock, Timer } from "#base";
import { type MemberId, MessageType, type RaftMessage } from "#proto";
import type { RawNode } from "#raft";
import { NOTICE_WAIT_MS, THRIFT_ENTRIES_MAX, THRIFT_ENTRY_BYTES_MAX } from "./limits.js";
import type { Links } from "./ports.js";
import { type Candidate, Claim, isSpared, RoundTrip } from "./thrift.js";

/** Messages wait once this many were soon followed by news. One that has waited in vain takes as many away, so a client that waits for the event of
 *  each write, on another member, is rarely delayed. */
const CREDIT_NEEDED = 8;
const CREDIT_MAX = 4 * CREDIT_NEEDED;

/** What was sent to one member. */
class Told {
  /** The last append that was no notice. */
  private news: RaftMessage | undefined = undefined;
  commit = 0;
  /** Clients of the member wait until it knows that this entry is committed. */
  awaited = 0;
  waiting: RaftMessage | undefined = undefined;
  /** When `waiting`, or the first message that it has replaced, began to wait. */
  waitingSince = 0;
  /** When the first notice since `news` was made. */
  private noticedAt: number | undefined = undefined;
  credit = 0;
  readonly roundTrip = new RoundTrip();

  /** Tells what an append is. News that soon follow a notice earn credit. */
  note(message: RaftMessage, now: number): "notice" | "news" {
    const { news, noticedAt } = this;
    if (message.entries.length === 0 && news !== undefined && follows(message, news)) {
      this.noticedAt ??= now;
      return "notice";
    }
    const isSoon = noticedAt !== undefined && now - noticedAt <= NOTICE_WAIT_MS;
    if (isSoon && this.credit < CREDIT_MAX) this.credit++;
    this.news = message;
    this.noticedAt = undefined;
    return "news";
  }
}

export class Notices {
  private readonly members = new Map<MemberId, Told>();
  private timer: Timer | undefined;
  /** This member's last acknowledgement, and its commit index at that time. */
  private acknowledgement: RaftMessage | undefined;
  private commitThen = 0;

  constructor(
    private readonly node: Pick<RawNode, "commitIndex" | "configuration">,
    private readonly links: Pick<Links, "send">,
    private readonly clock: Clock,
  ) {}

  /** A member has forwarded proposals, and the log ends at `lastIndex` now. */
  onProposed(from: MemberId, lastIndex: number): void {
    const told = this.members.get(from);
    if (told !== undefined) told.awaited = lastIndex;
  }

  onAcknowledged(from: MemberId, index: number): void {
    this.members.get(from)?.roundTrip.onAcknowledged(index, this.clock.now());
  }

  send(messages: readonly RaftMessage[]): void {
    const now = this.clock.now();
    const spared = this.sparedOf(messages, now);
    const leaving: RaftMessage[] = [];
    for (const message of messages) {
      if (message.type === MessageType.AppResp && this.answersNotice(message)) continue;
      let told = this.members.get(message.to);
      if (told === undefined) {
        told = new Told();
        this.members.set(message.to, told);
      }
      this.take(message, told, spared?.includes(told) === true, now, leaving);
    }
    if (leaving.length > 0) this.links.send(leaving);
  }

  /** Sends what waits, and forgets the members: they may be others from now on. */
  release(): void {
    this.sendWaiting(Number.POSITIVE_INFINITY);
    this.members.clear();
  }

  stop(): void {
    this.clock.clearTimer(this.timer);
  }

  /**
   * Whether an acknowledgement repeats the last one because of a new commit index. A leader that has missed the last one asks again with each
   * heartbeat. The commit index cannot be new every time, so it gets its answer.
   */
  private answersNotice(message: RaftMessage): boolean {
    const { acknowledgement: last, commitThen } = this;
    this.acknowledgement = message.reject ? undefined : message;
    this.commitThen = this.node.commitIndex;
    const isRepeated = !message.reject && last?.term === message.term && last.index === message.index;
    return isRepeated && this.commitThen > commitThen;
  }

  /** The followers that a write can do without. Undefined unless the messages are the appends of one lone write, and nothing else. */
  private sparedOf(messages: readonly RaftMessage[], now: number): Told[] | undefined {
    if (messages.length < 2 || !isLoneWrite(messages[0])) return undefined;
    const { isJoint, incoming } = this.node.configuration.voters;
    if (isJoint) return undefined;
    const { index } = messages[0];
    const followers: Told[] = [];
    const candidates: Candidate[] = [];
    for (const message of messages) {
      const told = this.members.get(message.to);
      if (told === undefined || !isLoneWrite(message) || message.index !== index) return undefined;
      if (!incoming.has(message.to)) continue;
      const claim =
        told.awaited > index ? Claim.Awaits : hasEntries(told.waiting) ? Claim.None : Claim.IsCurrent;
      followers.push(told);
      candidates.push({ claim, roundTripMs: told.roundTrip.ms(now) });
    }
    return followers.filter((_, i) => isSpared(candidates, i, incoming.size >> 1));
  }

  /** Lets the message wait, or adds it to `leaving`. */
  private take(
    message: RaftMessage,
    told: Told,
    canBeSpared: boolean,
    now: number,
    leaving: RaftMessage[],
  ): void {
    const { waiting } = told;
    told.waiting = undefined;
    if (message.type !== MessageType.App) {
      if (waiting !== undefined) leave(waiting, told, now, leaving);
      // If it is about a read, that waits for the member's sync now.
      if (hasEntries(waiting)) told.credit -= CREDIT_NEEDED;
      leaving.push(message);
      return;
    }
    const isNeeded = told.note(message, now) === "notice" ? told.commit < told.awaited : !canBeSpared;
    // A notice that waits is dropped.
    if (waiting !== undefined && hasEntries(waiting)) {
      if (follows(message, waiting)) putInFront(waiting, message);
      else leave(waiting, told, now, leaving);
    }
    if (isNeeded || told.credit < CREDIT_NEEDED || message.entries.length >= THRIFT_ENTRIES_MAX)
      return leave(message, told, now, leaving);
    told.waiting = message;
    if (waiting === undefined) told.waitingSince = now;
    this.timer ??= this.clock.setTimer(NOTICE_WAIT_MS, this.onTimer);
  }

  private readonly onTimer = (): void => {
    const now = this.clock.now();
    const oldest = this.sendWaiting(now - NOTICE_WAIT_MS);
    this.timer = undefined;
    if (oldest !== undefined)
      this.timer = this.clock.setTimer(Math.max(1, oldest + NOTICE_WAIT_MS - now), this.onTimer);
  };

  /** Sends what has waited since `before`. @returns since when the oldest of the others waits */
  private sendWaiting(before: number): number | undefined {
    const leaving: RaftMessage[] = [];
    let oldest: number | undefined;
    for (const told of this.members.values()) {
      const { waiting, waitingSince } = told;
      if (waiting === undefined) continue;
      if (waitingSince > before) oldest = Math.min(oldest ?? waitingSince, waitingSince);
      else {
        leave(waiting, told, this.clock.now(), leaving);
        told.waiting = undefined;
        if (waiting.entries.length < 2) told.credit -= CREDIT_NEEDED;
      }
    }
    if (leaving.length > 0) this.links.send(leaving);
    return oldest;
  }
}

function leave(message: RaftMessage, told: Told, now: number, leaving: RaftMessage[]): void {
  told.commit = message.commit;
  if (message.entries.length > 0) told.roundTrip.onSent(message.index + message.entries.length, now);
  leaving.push(message);
}

/** Whether this is the append of one short entry, and all before it are committed. Writes that overlap are gathered anyway. */
function isLoneWrite({ type, entries, index, commit }: RaftMessage): boolean {
  const isLone = type === MessageType.App && entries.length === 1 && commit === index;
  return isLone && entries[0].data.length <= THRIFT_ENTRY_BYTES_MAX;
}

function hasEntries(message: RaftMessage | undefined): boolean {
  return message !== undefined && message.entries.length > 0;
}

/** Whether the append goes on where the earlier one ends. */
function follows({ term, index }: RaftMessage, earlier: RaftMessage): boolean {
  return term === earlier.term && index === earlier.index + earlier.entries.length;
}

/** Makes `append` the one that raft would have made had it not made `earlier`. */
function putInFront(earlier: RaftMessage, append: RaftMessage): void {
  append.index = earlier.index;
  append.logTerm = earlier.logTerm;
  append.entries = earlier.entries.concat(append.entries);
}
