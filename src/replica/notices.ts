// Spares members the messages without news while writes follow one another. A write takes two rounds: the entry and its acknowledgement, then an
// append without entries, for the commit index, and the same acknowledgement again. The next write's messages say all that the second round does. So
// such a notice waits `NOTICE_WAIT_MS` for them, and is dropped when they come. Raft allows for any message to be late or lost.
//
// A notice leaves at once when a client waits for it, as the member has forwarded a proposal; and when the last ones were not soon followed by a
// write. Any other message to the member, such as the answer to its read, takes the waiting notice along.

import type { Clock, Timer } from "#base";
import { type MemberId, MessageType, type RaftMessage } from "#proto";
import { NOTICE_WAIT_MS } from "./limits.js";
import type { Links } from "./ports.js";

/** Notices wait once this many were soon followed by news. One that has waited in vain takes as many away, so a client that waits for the event of
 *  each write, on another member, is rarely delayed. */
const CREDIT_NEEDED = 8;
const CREDIT_MAX = 4 * CREDIT_NEEDED;

/** What was sent to one member. */
class Told {
  /** The last append with entries, or the last acknowledgement that was no repetition. */
  news: RaftMessage | undefined = undefined;
  commit = 0;
  /** Clients of the member wait until it knows that this entry is committed. */
  awaited = 0;
  waiting: RaftMessage | undefined = undefined;
  /** When the first notice since `news` was made. */
  noticedAt: number | undefined = undefined;
  credit = 0;
}

export class Notices {
  private readonly members = new Map<MemberId, Told>();
  private timer: Timer | undefined;

  constructor(
    private readonly links: Pick<Links, "send">,
    private readonly clock: Clock,
  ) {}

  /** A member has forwarded proposals, and the log ends at `lastIndex` now. */
  onProposed(from: MemberId, lastIndex: number): void {
    const told = this.members.get(from);
    if (told !== undefined) told.awaited = lastIndex;
  }

  send(messages: readonly RaftMessage[]): void {
    const now = this.clock.now();
    const leaving: RaftMessage[] = [];
    for (const message of messages) {
      let told = this.members.get(message.to);
      if (told === undefined) {
        told = new Told();
        this.members.set(message.to, told);
      }
      if (!this.holdsBack(message, told, now, leaving)) leaving.push(message);
    }
    if (leaving.length > 0) this.links.send(leaving);
  }

  /** Sends the notices that wait, and forgets the members: they may be others from now on. */
  release(): void {
    this.sendWaiting(Number.POSITIVE_INFINITY);
    this.members.clear();
  }

  stop(): void {
    this.clock.clearTimer(this.timer);
  }

  /** @param leaving gets a waiting notice that has to leave ahead of the message */
  private holdsBack(message: RaftMessage, told: Told, now: number, leaving: RaftMessage[]): boolean {
    const { type, term, index } = message;
    const { news, waiting } = told;
    const isAppend = type === MessageType.App;
    told.waiting = undefined;
    if (!isAppend && (type !== MessageType.AppResp || message.reject)) {
      if (waiting !== undefined) leaving.push(waiting);
      return false;
    }
    const isNotice =
      news?.type === type &&
      news.term === term &&
      message.entries.length === 0 &&
      index === news.index + news.entries.length;
    if (!isNotice) {
      const isSoon = told.noticedAt !== undefined && now - told.noticedAt <= NOTICE_WAIT_MS;
      if (isSoon && told.credit < CREDIT_MAX) told.credit++;
      told.news = message;
      told.noticedAt = undefined;
    } else {
      told.noticedAt ??= now;
      if (told.credit >= CREDIT_NEEDED && (!isAppend || told.commit >= told.awaited)) {
        told.waiting = message;
        this.timer ??= this.clock.setTimer(NOTICE_WAIT_MS, this.onTimer);
        return true;
      }
    }
    told.commit = message.commit;
    return false;
  }

  private readonly onTimer = (): void => {
    const now = this.clock.now();
    const oldest = this.sendWaiting(now - NOTICE_WAIT_MS);
    this.timer = undefined;
    if (oldest !== undefined)
      this.timer = this.clock.setTimer(Math.max(1, oldest + NOTICE_WAIT_MS - now), this.onTimer);
  };

  /** Sends the notices that have waited since `before`. @returns since when the oldest of the others waits */
  private sendWaiting(before: number): number | undefined {
    const leaving: RaftMessage[] = [];
    let oldest: number | undefined;
    for (const told of this.members.values()) {
      const { waiting, noticedAt = before } = told;
      if (waiting === undefined) continue;
      if (noticedAt > before) oldest = Math.min(oldest ?? noticedAt, noticedAt);
      else {
        leaving.push(waiting);
        told.waiting = undefined;
        told.credit -= CREDIT_NEEDED;
      }
    }
    if (leaving.length > 0) this.links.send(leaving);
    return oldest;
  }
}
