// A pool of reusable objects, for those that cost more to allocate and garbage collect than to use. It is
// LIFO, because the most recently returned object is probably still in the CPU cache. `trim` releases the
// surplus that a load spike leaves behind.

export class Pool<T> {
  /** The idle objects, in the order in which they were returned. */
  private readonly free: T[] = [];
  /** The low-water mark of `free` since the last `trim`, which is how many objects were never needed. */
  private leastFree = 0;

  /** @param freeMax the maximum number of idle objects. Any more are left to the garbage collector. */
  constructor(
    private readonly create: () => T,
    private readonly freeMax: number,
  ) {}

  /** The number of idle objects. */
  get length(): number {
    return this.free.length;
  }

  /** Returns an idle object, without resetting it, or creates a new one. */
  acquire(): T {
    const one = this.free.pop();
    if (one === undefined) return this.create();
    if (this.free.length < this.leastFree) this.leastFree = this.free.length;
    return one;
  }

  /** Returns an object to the pool. The result is false if the pool is full and has dropped it. */
  giveBack(one: T): boolean {
    if (this.free.length >= this.freeMax) return false;
    this.free.push(one);
    return true;
  }

  clear(): void {
    this.free.length = 0;
    this.leastFree = 0;
  }

  /** Releases the objects that have not been needed since the last call, and returns their number. */
  trim(): number {
    const { length } = this.free.splice(0, this.leastFree);
    this.leastFree = this.free.length;
    return length;
  }
}
