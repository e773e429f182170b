// Remembers the lengths of records, so that a long range can be measured without reading its values. A gRPC
// message begins with its length, so a response that is too long for memory would otherwise be read twice
// each time. Records never change. The table is direct-mapped, and has only the first records of a revision.

const SLOTS = 1 << 20;
/** As many as a transaction may write by default. */
const SUBS = 128;
/** This is SLOTS divided by the golden ratio, which keeps the runs of different sub revisions far apart. */
const SUB_STRIDE = 648_055;

export class RecordLengths {
  /** Two numbers per slot: the tag and the length. */
  private readonly table = new Uint32Array(2 * SLOTS);

  /** Returns 0 if the length is unknown. */
  get(main: number, sub: number): number {
    const at = 2 * slotOf(main, sub);
    return this.table[at] === tagOf(main, sub) ? this.table[at + 1] : 0;
  }

  set(main: number, sub: number, length: number): void {
    const tag = tagOf(main, sub);
    // A larger tag would wrap around and be mistaken for that of another record.
    if (tag >= 2 ** 32) return;
    const at = 2 * slotOf(main, sub);
    this.table[at] = tag;
    this.table[at + 1] = length;
  }
}

function slotOf(main: number, sub: number): number {
  return (main + sub * SUB_STRIDE) % SLOTS;
}

/** Tells the records of one slot apart. */
function tagOf(main: number, sub: number): number {
  return sub < SUBS ? Math.floor(main / SLOTS) * SUBS + sub : Number.POSITIVE_INFINITY;
}
