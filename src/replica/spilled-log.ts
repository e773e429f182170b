// Extends Raft's in-memory log with a file of older entries, for members that lag. Sending and installing the
// snapshot of a large database takes minutes. The entries written meanwhile do not fit into memory, and
// without them the member would need one snapshot after another. A member that was down only briefly then
// needs none at all.
//
// The file is only a cache, and is never read at startup. If it is lost or unreadable, the member gets a
// snapshot.

import {
  crc32c,
  type Disk,
  type DiskFile,
  errorText,
  type Logger,
  UNSYNCED_BYTES_MAX,
  WireReader,
  WireWriter,
} from "#base";
import { decodeEntry, type Entry, encodeEntry, entrySize, type Snapshot } from "#proto";
import { type LogStorage, type MemoryLogStorage, TERM_COMPACTED } from "#raft";

/** Entries are written and read in blocks of this size, which is what one append message carries. */
const BLOCK_BYTES = 1024 * 1024;

/** Consecutive entries from index `first` on, each preceded by its length. */
interface Block {
  readonly first: number;
  readonly position: number;
  readonly length: number;
  readonly sum: number;
}

export class SpilledLog implements LogStorage {
  /** The size of the file. */
  bytes = 0;
  private file: DiskFile | undefined;
  /** The blocks reach at least up to the first entry in memory. */
  private blocks: Block[] = [];
  /** Where each term begins, from the entry before the first block on. */
  private terms: { readonly index: number; readonly term: number }[] = [];

  constructor(
    readonly memory: MemoryLogStorage,
    private readonly disk: Disk,
    private readonly path: string,
    private readonly logger: Logger,
  ) {}

  initialState(): ReturnType<LogStorage["initialState"]> {
    return this.memory.initialState();
  }

  snapshot(): Snapshot | undefined {
    return this.memory.snapshot();
  }

  firstIndex(): number {
    return Math.min(this.blocks[0]?.first ?? Number.POSITIVE_INFINITY, this.memory.firstIndex());
  }

  lastIndex(): number {
    return this.memory.lastIndex();
  }

  term(index: number): number {
    const term = this.memory.term(index);
    if (term !== TERM_COMPACTED) return term;
    return this.terms.findLast((begun) => begun.index <= index)?.term ?? TERM_COMPACTED;
  }

  isOnDisk(index: number): boolean {
    return index < this.memory.firstIndex();
  }

  /** A read from the file returns at most the rest of one block. */
  entries(lo: number, hi: number, maxBytes: number): readonly Entry[] | undefined {
    const inMemory = this.memory.entries(lo, hi, maxBytes);
    const block = inMemory === undefined ? this.blocks.findLast(({ first }) => first <= lo) : undefined;
    if (block === undefined) return inMemory;
    const entries = this.read(block)?.slice(lo - block.first, hi - block.first);
    if (entries === undefined) return undefined;
    let bytes = 0;
    return entries.filter((entry, i) => {
      bytes += entrySize(entry);
      return i === 0 || bytes <= maxBytes;
    });
  }

  /**
   * Writes the committed entries after `needed` up to `last` to the file, so that they can be dropped from
   * memory. Calls must not overlap.
   * @param needed at least `firstIndex() - 1`
   * @returns false after an I/O error, in which case nothing is kept
   */
  async spill(needed: number, last: number): Promise<boolean> {
    const { memory } = this;
    try {
      if (needed + 1 >= memory.firstIndex() || this.blocks.length === 0) await this.drop();
      this.file ??= await this.disk.open(this.path, "w+");
      const { file, blocks, terms } = this;
      const out = new WireWriter();
      let next = Math.max(needed + 1, memory.firstIndex());
      const before = { index: next - 1, term: memory.term(next - 1) };
      for (let syncedAt = this.bytes; next <= last;) {
        const entries = memory.entries(next, last + 1, BLOCK_BYTES)!;
        out.reset();
        for (const entry of entries) {
          out.varint(entrySize(entry));
          encodeEntry(out, entry);
        }
        await file.write(this.bytes, out.view());
        if (terms.length === 0) terms.push(before);
        for (const { index, term } of entries) if (term !== terms.at(-1)!.term) terms.push({ index, term });
        blocks.push({ first: next, position: this.bytes, length: out.length, sum: crc32c(0, out.view()) });
        next += entries.length;
        this.bytes += out.length;
        if (this.bytes - syncedAt < UNSYNCED_BYTES_MAX) continue;
        await file.datasync();
        syncedAt = this.bytes;
      }
      // A read that failed meanwhile has discarded these blocks.
      return blocks === this.blocks;
    } catch (error) {
      this.giveUp(error);
      return false;
    }
  }

  /** Discards the spilled entries, and deletes the file. It never rejects. */
  async drop(): Promise<void> {
    const { file, path } = this;
    this.forget();
    this.file = undefined;
    this.bytes = 0;
    if (file === undefined) return;
    await file
      .close()
      .then(() => this.disk.remove(path))
      .catch((error: unknown) => this.giveUp(error));
  }

  private read({ position, length, sum }: Block): Entry[] | undefined {
    const bytes = new Uint8Array(length);
    try {
      this.file!.readSync(position, bytes, 0, length);
      if (crc32c(0, bytes) !== sum) throw new Error(`checksum mismatch at offset ${position}`);
    } catch (error) {
      this.giveUp(error);
      return undefined;
    }
    const entries: Entry[] = [];
    for (const reader = new WireReader(bytes, 0, length); !reader.done;)
      entries.push(decodeEntry(reader.bytes()));
    return entries;
  }

  private giveUp(error: unknown): void {
    this.forget();
    this.logger.warn("cannot spill log entries for lagging members; they may need a snapshot", {
      path: this.path,
      error: errorText(error),
    });
  }

  private forget(): void {
    this.blocks = [];
    this.terms = [];
  }
}
