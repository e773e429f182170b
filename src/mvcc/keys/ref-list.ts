// A growable array of the addresses ("refs") of keys. It can hold millions, so it is kept outside the heap.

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
