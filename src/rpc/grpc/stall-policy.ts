// Decides what happens to a client that does not read its responses. Its next calls wait, and its requests stop
// counting as being served. It is disconnected only while the server is short of what it holds.

import type { ConnectionMemory } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { Http2Connection } from "../http2/connection.js";
import { sweeps } from "../http2/connection-group.js";
import { StallWatch } from "../http2/stall-watch.js";

export class StallPolicy {
  private readonly memoryWatch = new StallWatch(BUDGETS.socketStallMs);
  private readonly queueWatch = new StallWatch(BUDGETS.unreadMs);
  private sentAtSweep = 0;

  constructor(private readonly connection: Http2Connection & { readonly memory: ConnectionMemory }) {}

  get hasMuchUnread(): boolean {
    const { group, sender } = this.connection;
    // An application may make a call before it reads the next message of a stream, and would wait for itself.
    const exemptBytes = group.queuedBytes > BUDGETS.queuedBytesTotal ? 0 : sender.pacedBytes;
    return sender.queuedBytes - exemptBytes > BUDGETS.parkCallsBytes;
  }

  /** Closes the connection if it blocks others, or else tells the group whether it may be shed. */
  onSweep(second: number): void {
    const { connection, hasMuchUnread } = this;
    const { group, memory, sender } = connection;
    memory.setStalled(hasMuchUnread);
    const holdsMemory = memory.serving.bytes + memory.waiting.bytes > 0;
    const blocksOthers = hasMuchUnread && holdsMemory && group.memory.isTight;
    if (this.memoryWatch.isStuck(blocksOthers, sender.bytesSent, second))
      return connection.cut("socket-stalled", "the peer holds memory that others wait for");
    const isSlow = (sender.bytesSent - this.sentAtSweep) * sweeps(BUDGETS.queueDrainMs) < sender.queuedBytes;
    this.sentAtSweep = sender.bytesSent;
    connection.unread = this.queueWatch.isStuck(isSlow, 0, second);
  }
}
