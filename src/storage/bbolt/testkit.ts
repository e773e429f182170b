// Test helpers for creating and inspecting database files on an in-memory disk.

import { type Disk, hexOf } from "#base";
import { recordsOf } from "../backend/inspect.js";
import { MemoryDisk } from "../disk/index.js";
import type { Changes } from "./changes.js";
import { openReader, openWriter, readTable } from "./database.js";
import { tableOfTree } from "./tree-check.js";
import { TreeReader } from "./tree-reader.js";
import type { CommitOptions, Committed, TreeWriter, WriterOptions } from "./tree-writer.js";

/** A file with one reader and one writer in the same thread. */
export class Database {
  private constructor(
    readonly reader: TreeReader,
    private readonly writer: TreeWriter,
  ) {}

  /**
   * Opens or creates the file. Throws CorruptBackendError if it is corrupt, and DiskError on an I/O error.
   */
  static async open(disk: Disk, path: string, options: WriterOptions = {}): Promise<Database> {
    const { reader } = await openReader(disk, path, options);
    return new Database(reader, await openWriter(disk, path, options));
  }

  /** Commits the changes atomically and makes them visible to the reader. Calls must not overlap. */
  async commit(changes: Changes, options?: CommitOptions): Promise<Committed> {
    const committed = await this.writer.commit(changes, options);
    this.reader.advance(committed);
    return committed;
  }

  async close(): Promise<void> {
    await this.reader.close();
    await this.writer.close();
  }
}

async function diskWith(path: string, bytes: Uint8Array): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const file = await disk.open(path, "w+");
  await file.write(0, bytes);
  await file.sync();
  await file.close();
  await disk.syncDirectory("/");
  return disk;
}

/** Validates and reads the whole tree without relying on the file's own page table. */
export async function readUntrusted(
  disk: Disk,
  path: string,
): Promise<{ reader: TreeReader; usedPages: number }> {
  const file = await disk.open(path, "r");
  const { meta } = readTable(file, await file.size());
  const table = tableOfTree(file, meta);
  const reader = new TreeReader(file, { entries: table.copy(), state: { ...meta, free: table.free } });
  return { reader, usedPages: meta.pages - table.free };
}

/** Formats a snapshot with one line per record. */
export async function linesOfSnapshot(image: Uint8Array): Promise<string[]> {
  const { reader } = await readUntrusted(await diskWith("/image", image), "/image");
  return Array.from(recordsOf(reader), ({ bucket, key, value }) => `${bucket} ${hexOf(key)} ${hexOf(value)}`);
}
