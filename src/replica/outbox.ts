// The messages that wait to be sent to other members. Raft allows any message to be reordered or lost, so the
// two rules here affect only timing:
//
//   - Each member takes a socket write of its own. The one that has last forwarded a write comes first, because
//     its client waits for the response.
//   - A follower does not acknowledge a "commit update", which is an append without entries that carries a new
//     commit index. That saves a quarter of the messages of sequential writes.

import { MessageType, NO_MEMBER, type RaftMessage } from "#proto";
import type { Links } from "./ports.js";

export class Outbox {
  private messages: RaftMessage[] = [];
  private lastProposer = NO_MEMBER;
  /** The highest commit index in the appends that this member has received. */
  private leaderCommit = 0;
  /** This member's last acknowledgement, and `leaderCommit` when that was sent. */
  private lastAck: RaftMessage | undefined;
  private commitAtLastAck = 0;

  constructor(private readonly links: Pick<Links, "send">) {}

  /** Takes note of a message from another member. */
  onReceived({ type, from, commit }: RaftMessage): void {
    if (type === MessageType.App) this.leaderCommit = Math.max(this.leaderCommit, commit);
    else if (type === MessageType.Prop) this.lastProposer = from;
  }

  add(message: RaftMessage): void {
    if (message.type !== MessageType.AppResp || !this.isRedundantAck(message)) this.messages.push(message);
  }

  flush(): void {
    const { messages } = this;
    if (messages.length === 0) return;
    this.messages = [];
    this.links.send(messages, this.lastProposer);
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
}
