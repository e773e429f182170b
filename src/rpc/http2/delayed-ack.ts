// Delays the acknowledgement of a PING on a busy connection. To estimate the bandwidth, gRPC clients send a
// PING whenever a response arrives and none is outstanding. Acknowledged at once, these double the wake-ups
// and writes of both sides. No call waits for an acknowledgement, and a keepalive timeout is far longer.

import type { Clock } from "#base";
import { BUDGETS } from "../budgets.js";
import { writePing } from "./frame-writer.js";
import type { OutputBuffer } from "./output-buffer.js";

interface Acknowledging {
  readonly out: OutputBuffer;
  readonly stopped: boolean;
  touch(): void;
}

export class DelayedAck {
  private readonly payload = new Uint8Array(8);
  private isOwed = false;

  constructor(
    private readonly connection: Acknowledging,
    private readonly clock: Clock,
  ) {}

  /** Acknowledges the PING whose payload begins at `buf[start]`. Acknowledgements keep their order. */
  acknowledge(buf: Buffer, start: number, mayWait: boolean): void {
    if (mayWait && !this.isOwed) {
      buf.copy(this.payload, 0, start, start + this.payload.length);
      this.isOwed = true;
      this.clock.setTimer(BUDGETS.pingAckDelayMs, this.send);
      return;
    }
    this.send();
    writePing(this.connection.out, true, buf, start);
  }

  private readonly send = (): void => {
    if (!this.isOwed || this.connection.stopped) return;
    this.isOwed = false;
    writePing(this.connection.out, true, this.payload, 0);
    this.connection.touch();
  };
}
