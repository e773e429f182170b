// An async queue that connects callbacks, which push items, to one reader, which awaits them. Watches, lease
// keep-alives and server streams use it to become async iterators. The producer ends it normally or with an
// error.

import { Ring } from "#base";

export class Queue<T> {
  private readonly items = new Ring<T>();
  private wake: (() => void) | undefined;
  isEnded = false;
  private failure: Error | undefined;

  /**
   * @param unreadMax the maximum number of unread items. By default there is no limit, for producers that
   *   pause their source when `length` grows.
   * @param shorten reduces the unread items when the limit is reached. By default the oldest is dropped.
   */
  constructor(
    private unreadMax = Number.POSITIVE_INFINITY,
    private readonly shorten?: (unread: T[]) => T[],
  ) {}

  get length(): number {
    return this.items.length;
  }

  push(item: T): void {
    if (this.items.length >= this.unreadMax) this.makeRoom();
    this.items.push(item);
    this.wake?.();
  }

  private makeRoom(): void {
    if (this.shorten === undefined) {
      this.items.shift();
      return;
    }
    const unread: T[] = [];
    while (this.items.length > 0) unread.push(this.items.shift() as T);
    for (const item of this.shorten(unread)) this.items.push(item);
    // If the backlog could not be reduced, raise the limit so that it is not scanned again on every push.
    this.unreadMax = Math.max(this.unreadMax, 2 * this.items.length);
  }

  /**
   * Ends the queue. Buffered items can still be read. After them, `next` throws `failure` once, if there is
   * one, and then reports the end.
   */
  end(failure?: Error): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.failure = failure;
    this.wake?.();
  }

  /** Returns the next item, or undefined at the end. Only one call may wait at a time. */
  async next(): Promise<T | undefined> {
    while (this.items.length === 0) {
      const failure = this.failure;
      this.failure = undefined;
      if (failure !== undefined) throw failure;
      if (this.isEnded) return undefined;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
      this.wake = undefined;
    }
    return this.items.shift();
  }
}
