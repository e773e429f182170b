// Shows a client that a long upload is advancing. The kernel and proxies accept megabytes at once, and a server
// has nothing to send until the request is complete, so a slow link would look like a dead one.
//
// A mark is an empty SETTINGS frame between two DATA frames. Every peer must acknowledge it on arrival
// (RFC 9113 §6.5.3). A PING would do the same, but gRPC servers disconnect a client that sends many.
//
// Servers limit SETTINGS too (abuse.ts), so marks have a budget. The less of it is left, the further apart they
// are. Under a sustained load that settles at `marksPerSecond`, whatever the speed of the link.

import { BUDGETS } from "../budgets.js";
import { writeSettings } from "./frame-writer.js";
import type { OutputBuffer } from "./output-buffer.js";

export class UploadMarks {
  /** The number of SETTINGS frames sent, including the connection's first one. */
  sent = 1;
  /** How many of them are known to have arrived. */
  acknowledged = 0;
  /** Whether data may be on its way whose marks are so far apart that a slow link would show no progress. */
  isSparse = false;
  private acknowledgedAtSweep = 0;
  private left: number = BUDGETS.markBurst;
  private unmarkedBytes = 0;
  /** The stream that carried the latest mark or sparse data, and the first stream that was opened after that. */
  private markedStreamId = 0;
  private laterStreamId = Number.POSITIVE_INFINITY;

  /** Call it before each DATA frame of a message that may need several. */
  beforeData(out: OutputBuffer, streamId: number, bytes: number): void {
    const spacing = Math.max(BUDGETS.frameBytes, BUDGETS.markSpreadBytes / this.left);
    const isMarked = this.unmarkedBytes >= spacing;
    if (isMarked) {
      writeSettings(out, []);
      this.sent++;
      this.left--;
      this.unmarkedBytes = 0;
    }
    this.unmarkedBytes += bytes;
    const isFar = this.unmarkedBytes > BUDGETS.markGapBytes;
    this.isSparse ||= isFar;
    if (!isMarked && !isFar) return;
    this.markedStreamId = streamId;
    this.laterStreamId = Number.POSITIVE_INFINITY;
  }

  onRequest(streamId: number): void {
    if (streamId < this.laterStreamId) this.laterStreamId = streamId;
  }

  onAck(): void {
    if (this.acknowledged < this.sent) this.acknowledged++;
  }

  /** A peer may acknowledge several marks with one frame. A response to what followed them corrects the count. */
  onResponse(streamId: number): void {
    if (streamId !== this.markedStreamId && streamId < this.laterStreamId) return;
    this.acknowledged = this.sent;
    this.isSparse = false;
  }

  /** Called once a second. A stalled peer earns no marks, because it would receive them all at once. */
  sweep(): void {
    const isStalled = this.acknowledged < this.sent && this.acknowledged === this.acknowledgedAtSweep;
    this.acknowledgedAtSweep = this.acknowledged;
    if (!isStalled) this.left = Math.min(BUDGETS.markBurst, this.left + BUDGETS.marksPerSecond);
  }
}
