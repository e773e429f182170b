// One direction of a slow link, which all connections of a process share packet by packet. Each connection
// delivers its bytes in order and, as with TLS, only in whole records.

import type { Scheduler } from "./scheduler.js";

const PACKET_BYTES = 1500;
const RECORD_BYTES = 16_384;

export interface Transfer {
  readonly bytes: number;
  /** Called for each record but the last. */
  onRecord(): void;
  onEnd(): void;
}

export class SlowLink {
  /** The connections take turns in the order of this map. */
  private readonly queues = new Map<object, { transfers: Transfer[]; sent: number }>();
  private isBusy = false;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly bitsPerSecond: number,
  ) {}

  send(connection: object, transfer: Transfer): void {
    const queue = this.queues.get(connection) ?? { transfers: [], sent: 0 };
    queue.transfers.push(transfer);
    this.queues.set(connection, queue);
    if (!this.isBusy) this.sendPacket();
  }

  /** Drops what a closed connection has not sent yet. */
  drop(connection: object): void {
    this.queues.delete(connection);
  }

  private sendPacket(): void {
    const [next] = this.queues;
    this.isBusy = next !== undefined;
    if (next === undefined) return;
    const [connection, queue] = next;
    const [transfer] = queue.transfers;
    const bytes = Math.min(PACKET_BYTES, transfer.bytes - queue.sent);
    this.scheduler.after((8000 * bytes) / this.bitsPerSecond, undefined, () => {
      if (this.queues.delete(connection)) {
        queue.sent += bytes;
        if (queue.sent === transfer.bytes) {
          queue.sent = 0;
          queue.transfers.shift();
          this.scheduler.after(0, undefined, transfer.onEnd);
        } else if (queue.sent % RECORD_BYTES < bytes) transfer.onRecord();
        if (queue.transfers.length > 0) this.queues.set(connection, queue);
      }
      this.sendPacket();
    });
  }
}
