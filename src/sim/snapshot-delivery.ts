// Simulates the transfer of a database snapshot between two members. Each chunk takes time, so either member
// may stop, or the link may break, between two chunks. The receiver's stream then fails, and the sender
// reports the failure to Raft.

import { copyBytes, WireWriter } from "#base";
import { decodeMessage, encodeMessage, type SnapshotTransfer } from "#proto";
import { EventKind } from "./event-queue.js";
import type { Host } from "./host.js";
import type { Life } from "./life.js";
import type { World } from "./world.js";

/** The sender gives up after this long without a response. */
const SEND_TIMEOUT_MS = 5000;

export class SnapshotDelivery {
  private readonly arrived: Uint8Array[] = [];
  private wake: (() => void) | undefined;
  private isComplete = false;
  private isBroken = false;
  private isReported = false;
  private chunksUntilCut = Number.POSITIVE_INFINITY;
  private lateMs = 0;

  constructor(
    private readonly world: World,
    private readonly from: Life,
    private readonly to: Host | undefined,
    private readonly transfer: SnapshotTransfer,
    private readonly delay: () => number,
    private readonly isBlocked: (from: Life, to: Life) => boolean,
  ) {}

  /** Breaks the stream after this many chunks. */
  cutAfter(chunks: number): void {
    this.chunksUntilCut = chunks;
  }

  /** Breaks the sender's end after the last chunk. The receiver gets the rest after `ms`. */
  beLate(ms: number): void {
    this.lateMs = ms;
  }

  start(): void {
    this.from.onOver.push(() => {
      this.isBroken = !this.isComplete;
      this.wake?.();
    });
    this.run().catch(() => this.report(false));
  }

  private async run(): Promise<void> {
    const { to, from } = this;
    const target = to?.life;
    try {
      if (target?.server === undefined) return this.report(false);
      const { size, chunks } = await this.transfer.open();
      this.world.say(() => `m${this.from.place} sends a snapshot of ${size} bytes to m${this.to?.place}`);
      this.beginReceiving(target);
      for await (const chunk of chunks) {
        await this.world.sleep(this.delay(), EventKind.Snapshot, from);
        if (!this.push(target, chunk)) return this.report(false);
      }
      await this.world.sleep(this.delay(), EventKind.Snapshot, from);
      if (this.lateMs > 0) return this.completeLate(target);
      this.isComplete = true;
      this.wake?.();
      this.world.after(SEND_TIMEOUT_MS, EventKind.Snapshot, () => this.report(false), from);
    } finally {
      await this.transfer.close();
    }
  }

  private completeLate(target: Life): void {
    const complete = (): void => {
      this.isComplete = true;
      this.wake?.();
    };
    this.world.after(this.lateMs, EventKind.Snapshot, complete, target);
    this.isReported = true;
    this.tellSender(false);
  }

  private push(target: Life, chunk: Uint8Array): boolean {
    const lost = target.isOver || this.isBlocked(this.from, target);
    if (lost || this.isBroken || --this.chunksUntilCut < 0) {
      this.isBroken = true;
      this.wake?.();
      return false;
    }
    this.arrived.push(copyBytes(chunk));
    this.wake?.();
    return true;
  }

  private beginReceiving(target: Life): void {
    const out = new WireWriter(1024);
    encodeMessage(out, this.transfer.message);
    const bytes = out.finish();
    const receive = (): void => {
      if (target.server === undefined) return;
      target.server.replica.receiveSnapshot(decodeMessage(bytes), this.chunks()).then(
        () => this.respond(target, true),
        () => this.respond(target, false),
      );
    };
    this.world.after(this.delay(), EventKind.Snapshot, receive, target);
  }

  private async *chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      for (let chunk = this.arrived.shift(); chunk !== undefined; chunk = this.arrived.shift()) yield chunk;
      if (this.isBroken) throw new Error("the snapshot stream broke");
      if (this.isComplete) return;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }

  /** Sends the receiver's response, which may be lost. */
  private respond(target: Life, taken: boolean): void {
    const { from } = this;
    if (this.isBlocked(target, from)) return;
    this.world.after(this.delay(), EventKind.Snapshot, () => this.report(taken), from);
  }

  private report(delivered: boolean): void {
    if (this.isReported || this.from.isOver) return;
    this.isReported = true;
    this.isBroken ||= !delivered;
    this.wake?.();
    this.tellSender(delivered);
  }

  private tellSender(delivered: boolean): void {
    this.world.say(() => `snapshot to m${this.to?.place} ${delivered ? "delivered" : "failed"}`);
    this.from.server?.replica.onSnapshotSent(this.transfer.message.to, delivered);
  }
}
