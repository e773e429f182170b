// Broadcasts items to any number of async iterators, each of which gets the items pushed after it subscribed.
// It carries the changes of a `View` (a local cache of keys) and of the connection status. The backlog of a
// slow reader is coalesced, so that it does not grow without bound.

import { WorkQueue } from "#base";
import { Queue } from "./queue.js";

/** The backlog at which a reader's items are coalesced. */
const UNREAD_MAX = 10_000;

export class Feed<T> {
  private readonly readers = new Set<Queue<T>>();
  private isEnded = false;

  /** @param shorten coalesces the backlog of a reader that has fallen too far behind */
  constructor(private readonly shorten: (unread: T[]) => T[]) {}

  push(item: T): void {
    for (const reader of this.readers) reader.push(item);
  }

  /** Ends every reader's iteration without an error. */
  end(): void {
    this.isEnded = true;
    for (const reader of this.readers) reader.end();
    this.readers.clear();
  }

  /**
   * Buffers all items from now on, even before the first call of `next`.
   * @param first items to yield before those
   */
  subscribe(first: readonly T[] = []): AsyncIterableIterator<T> {
    const queue = new Queue<T>(UNREAD_MAX, this.shorten);
    for (const item of first) queue.push(item);
    if (this.isEnded) queue.end();
    else this.readers.add(queue);
    // Concurrent calls of `next` get their items in order, as they would from a generator.
    const reads = new WorkQueue();
    const read = async (): Promise<IteratorResult<T, undefined>> => {
      const value = await queue.next();
      return value === undefined ? { done: true, value: undefined } : { done: false, value };
    };
    const stop = async (): Promise<IteratorReturnResult<undefined>> => {
      this.readers.delete(queue);
      queue.end();
      return { done: true, value: undefined };
    };
    return {
      next: () => reads.run(read),
      return: stop,
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }
}
