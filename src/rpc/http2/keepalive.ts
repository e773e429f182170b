// Implements gRPC keepalive, which detects dead connections. It sends a PING when nothing has been received
// for the interval, and closes the connection if nothing arrives within the timeout after that. Both are
// measured by a shared timer that fires once a second.

import type { Http2Connection } from "./connection.js";
import { sweeps } from "./connection-group.js";
import { writePing } from "./frame-writer.js";

const PAYLOAD = Buffer.from("keepaliv", "latin1");

export class Keepalive {
  private readonly intervalSweeps: number;
  private readonly timeoutSweeps: number;
  /** The second in which the outstanding PING was sent, or -1. */
  private pingedAt = -1;
  private dueAt = 0;

  /**
   * Keepalive is disabled if `intervalMs` or `timeoutMs` is 0.
   * @param withoutStream whether to ping while no stream is open
   */
  constructor(
    intervalMs: number,
    timeoutMs: number,
    private readonly withoutStream: boolean,
  ) {
    const on = intervalMs > 0 && timeoutMs > 0;
    this.intervalSweeps = on ? Math.max(1, sweeps(intervalMs)) : Number.POSITIVE_INFINITY;
    this.timeoutSweeps = Math.max(1, sweeps(timeoutMs));
  }

  onAck(): void {
    this.pingedAt = -1;
  }

  /** Called once a second. */
  sweep(connection: Http2Connection, second: number, receivedAt: number): void {
    if (this.pingedAt >= 0) {
      if (receivedAt > this.pingedAt) this.pingedAt = -1;
      else if (second >= this.dueAt) connection.cut("keepalive-timeout", "a keepalive PING was not answered");
      return;
    }
    if (second - receivedAt < this.intervalSweeps) return;
    if (!this.withoutStream && connection.openStreams === 0) return;
    this.ping(connection, this.timeoutSweeps);
  }

  /** Sends a PING unless one is outstanding, even if keepalive is disabled. */
  ping(connection: Http2Connection, timeoutSweeps: number): void {
    if (this.pingedAt >= 0) return;
    this.pingedAt = connection.group.second;
    this.dueAt = this.pingedAt + timeoutSweeps;
    writePing(connection.out, false, PAYLOAD, 0);
    connection.touch();
  }
}
