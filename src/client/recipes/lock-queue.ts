// A FIFO queue for the calls in one process that want the same distributed lock on the same session (that is,
// under the same lease). They have to be ordered inside the process, because a lock's key is named after the
// session and the cluster cannot tell them apart.

import { canceled } from "../errors.js";
import { linkedSignal, onAbort } from "../within.js";

/** @typeParam T stands for a call; the first one in the queue of a name has the turn */
export class LockQueue<T> {
  /** For each name that is in use, its calls in order of arrival, each with the function that wakes it. */
  private readonly queues = new Map<string, Map<T, () => void>>();

  /** The call that has the turn. */
  current(name: string): T | undefined {
    return this.queues.get(name)?.keys().next().value;
  }

  /** Takes the turn if nobody has it. */
  tryAcquire(name: string, call: T): boolean {
    if (this.queues.has(name)) return false;
    this.queues.set(name, new Map([[call, () => {}]]));
    return true;
  }

  /**
   * Waits for the turn. The caller must call `leave` afterwards, even if this rejects.
   * @param expired creates the error for when `ended` is aborted
   * @throws EtcdError Canceled when `signal` is aborted
   */
  async acquire(
    name: string,
    call: T,
    signal: AbortSignal | undefined,
    ended: AbortSignal,
    expired: () => Error,
  ): Promise<void> {
    if (this.tryAcquire(name, call)) return;
    const { signal: givenUp, stopListening } = linkedSignal(signal, ended);
    try {
      await new Promise<void>((resolve, reject) => {
        this.queues.get(name)?.set(call, resolve);
        onAbort(givenUp, () => reject(signal?.aborted ? canceled(signal) : expired()));
      });
    } finally {
      stopListening();
    }
  }

  /** Removes a call from the queue, and wakes the next one if it had the turn. Idempotent. */
  leave(name: string, call: T): void {
    const queue = this.queues.get(name);
    if (queue?.delete(call) !== true) return;
    const [wakeFirst] = queue.values();
    if (wakeFirst === undefined) this.queues.delete(name);
    else wakeFirst();
  }
}
