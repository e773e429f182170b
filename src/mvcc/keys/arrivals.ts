// Speeds up rebuilding the in-memory key index at startup, by buffering the records that are read from the
// database. Each record first gets its own block of index memory, as if its key were new. The blocks are then
// looked up in the index's hash table in batches, so that the CPU can overlap their cache misses.

const BATCH = 64;

export class KeyArrivals {
  /** The blocks that have not been looked up yet. `hashes` has the hashes of their keys. */
  readonly refs = new Uint32Array(BATCH);
  readonly hashes = new Uint32Array(BATCH);
  readonly scratch = new Uint32Array(BATCH);
  count = 0;
  /**
   * The refs of all distinct keys, in order of arrival. Undefined once they have been sorted into the ordered
   * keys.
   */
  keys: RefList | undefined = new RefList();

  /** Adds a block to the batch, and returns true if the batch is now full. */
  push(ref: number, hash: number): boolean {
    this.refs[this.count] = ref;
    this.hashes[this.count] = hash;
    return ++this.count === BATCH;
  }
}

/** A growable array of refs. */
export class RefList {
  private refs = new Uint32Array(16);
  private count = 0;

  push(ref: number): void {
    if (this.count === this.refs.length) {
      const bigger = new Uint32Array(this.count * 2);
      bigger.set(this.refs);
      this.refs = bigger;
    }
    this.refs[this.count++] = ref;
  }

  /** Returns the refs in insertion order. */
  view(): Uint32Array {
    return this.refs.subarray(0, this.count);
  }
}
