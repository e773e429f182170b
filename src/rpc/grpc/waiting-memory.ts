// The memory of a call that waits for other calls, such as a Lock or a Campaign. It is not counted with the
// requests in flight, where it could keep out the very call that it waits for.

import { BUDGETS } from "../budgets.js";
import type { CallQueue } from "./call-queue.js";

type Budgets = Pick<CallQueue, "abandoned" | "abandonableBytes" | "waiting">;

export class WaitingMemory {
  private isClosed = false;

  /**
   * @param waitingBytes what the call holds until it is closed
   * @param cleanupBytes what it holds from then on, until its handler has cleaned up
   */
  private constructor(
    private readonly budgets: Budgets,
    private readonly waitingBytes: number,
    private cleanupBytes: number,
  ) {
    budgets.waiting.add(waitingBytes);
    budgets.abandonableBytes += cleanupBytes;
  }

  /**
   * Returns undefined if the call must be rejected. A small call needs no memory to wait unless it competes,
   * because it may be an Unlock. Abandoned calls keep out only the calls that could become more of them.
   */
  static take(budgets: Budgets, messageBytes: number, cleansUp: boolean): WaitingMemory | undefined {
    const bytesMin = cleansUp ? BUDGETS.competingCallBytesMin : 0;
    const waitingBytes = Math.max(messageBytes > BUDGETS.smallWaitingCallBytes ? messageBytes : 0, bytesMin);
    const cleanupBytes = cleansUp ? messageBytes + BUDGETS.waitingCallOverheadBytes : 0;
    if (cleanupBytes > 0 && !budgets.abandoned.admits(cleanupBytes, budgets.abandonableBytes))
      return undefined;
    if (waitingBytes > 0 && !budgets.waiting.admits(waitingBytes)) return undefined;
    return new WaitingMemory(budgets, waitingBytes, cleanupBytes);
  }

  onClosed(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.budgets.waiting.add(-this.waitingBytes);
    this.budgets.abandonableBytes -= this.cleanupBytes;
    this.budgets.abandoned.add(this.cleanupBytes);
  }

  onHandlerDone(): void {
    if (this.isClosed) this.budgets.abandoned.add(-this.cleanupBytes);
    else this.budgets.abandonableBytes -= this.cleanupBytes;
    this.cleanupBytes = 0;
  }
}
