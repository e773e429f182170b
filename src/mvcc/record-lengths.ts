// Remembers the lengths of records, so that a long range can be measured without reading its values. A gRPC
// message begins with its length, so a response that is too long for memory would otherwise be read twice
// each time. Records never change. The table is direct-mapped by main revision, and has only the first record
// of each revision, which is the only one in most.

const SLOTS = 1 << 20;

export class RecordLengths {
  /** Two numbers per slot: the main revision divided by SLOTS, and the length. */
  private readonly table = new Uint32Array(2 * SLOTS);

  /** Returns 0 if the length is unknown. */
  get(main: number, sub: number): number {
    const at = 2 * (main % SLOTS);
    return sub === 0 && this.table[at] === Math.floor(main / SLOTS) ? this.table[at + 1] : 0;
  }

  set(main: number, sub: number, length: number): void {
    // Above 2^52, the quotient would wrap around and be mistaken for that of another revision.
    if (sub !== 0 || main >= SLOTS * 2 ** 32) return;
    const at = 2 * (main % SLOTS);
    this.table[at] = Math.floor(main / SLOTS);
    this.table[at + 1] = length;
  }
}
