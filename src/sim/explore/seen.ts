// The set of states that the Raft model checker has already visited. To hold millions of them, it stores only
// their 64-bit hashes, in a hash table with open addressing.

export class Seen {
  count = 0;
  private table = new Uint32Array(2 ** 21);

  /** @returns false if it was there */
  add(a: number, b: number): boolean {
    if (this.count * 4 > this.table.length) this.grow();
    if (!place(this.table, a, b)) return false;
    this.count++;
    return true;
  }

  has(a: number, b: number): boolean {
    return this.table[slotOf(this.table, a, b)] !== 0;
  }

  private grow(): void {
    const table = new Uint32Array(this.table.length * 2);
    for (let i = 0; i < this.table.length; i += 2)
      if (this.table[i] !== 0) place(table, this.table[i], this.table[i + 1]);
    this.table = table;
  }
}

/** @returns false if it was there */
function place(table: Uint32Array, a: number, b: number): boolean {
  const at = slotOf(table, a, b);
  if (table[at] !== 0) return false;
  table[at] = a;
  table[at + 1] = b;
  return true;
}

/** Where the number is, or an empty place for it. The first half of a number is never 0. */
function slotOf(table: Uint32Array, a: number, b: number): number {
  const mask = table.length - 1;
  let at = (a * 2) & mask;
  while (table[at] !== 0 && (table[at] !== a || table[at + 1] !== b)) at = (at + 2) & mask;
  return at;
}
