// A file that is being written to a backup directory under a temporary name. Large files are fsynced in
// bounded chunks and bypass the page cache, so that they neither delay the WAL nor evict the database.

import { rename } from "node:fs/promises";
import { dirname } from "node:path";
import { crc32c, type Disk, type DiskFile, UNSYNCED_BYTES_MAX, unlessCode } from "#base";
import { openUncached, writeInChunks } from "#storage";
import type { DirectoryCalls } from "./directory-calls.js";
import type { Chunks } from "./store.js";

const READ_BYTES = 1 << 20;

export class Draft {
  private file: DiskFile | undefined;
  /** The same file, opened with O_DIRECT for writing and for reading. */
  private readonly uncached: { w?: DiskFile; r?: DiskFile } = {};
  private needsCleanup = false;
  private bytes = 0;
  private checksum = 0;

  constructor(
    readonly path: string,
    private readonly disk: Disk,
    private readonly calls: DirectoryCalls,
    /** Rejects if this many more bytes must not be written. */
    private readonly checkSpace: (bytes: number) => Promise<void>,
  ) {}

  /** Creates the empty file. `discard` must be called afterwards, even if this fails. */
  create(): Promise<void> {
    return this.calls.run(async () => {
      this.needsCleanup = true;
      // Another user of a shared directory may have left a symlink under this name, which must not be followed.
      await this.disk.remove(this.path);
      this.file = await this.disk.open(this.path, "wx+");
    });
  }

  /** Gives the file a size of one byte, which its content overwrites. */
  markNonEmpty(): Promise<void> {
    return this.use((file) => file.truncate(1));
  }

  /** Writes and fsyncs the whole content, and returns its size. */
  async fill(content: Chunks): Promise<number> {
    this.bytes = await writeInChunks(content, (at, chunk) => {
      this.checksum = crc32c(this.checksum, chunk, 0, chunk.length);
      return this.use(async (file) => {
        if (chunk.length > 0) await this.checkSpace(chunk.length);
        if (chunk.length < UNSYNCED_BYTES_MAX) return file.write(at, chunk);
        if (at === 0) this.uncached.w = await openUncached(file, "w");
        await (this.uncached.w ?? file).write(at, chunk);
        await file.datasync();
      });
    });
    await this.use((file) => file.sync());
    return this.bytes;
  }

  /**
   * Checks that the disk returns what was written, bypassing the page cache where possible.
   * @param beforeRead is called before each read, and may throw to cancel the check
   */
  async readBack(beforeRead: () => void): Promise<void> {
    await this.use(async (file) => {
      this.uncached.r = await openUncached(file, "r");
    });
    const memory = Buffer.allocUnsafe(READ_BYTES);
    let checksum = 0;
    for (let at = 0; at < this.bytes; at += READ_BYTES) {
      beforeRead();
      const length = Math.min(READ_BYTES, this.bytes - at);
      const chunk = await this.use((file) => (this.uncached.r ?? file).read(at, length, memory));
      checksum = crc32c(checksum, chunk, 0, chunk.length);
    }
    if (checksum !== this.checksum)
      throw new Error("the backup failed its checksum when it was read back: check the disk");
  }

  /** Gives the file its final path, durably. */
  async commit(path: string): Promise<void> {
    await this.calls.run(async () => {
      await this.close();
      await rename(this.path, path);
      this.needsCleanup = false;
      await syncParent(this.disk, path);
    });
  }

  /** Closes and removes the file, unless it was committed. */
  async discard(): Promise<void> {
    if (this.needsCleanup)
      await this.calls.cleanUp(() => this.close().finally(() => this.disk.remove(this.path)));
  }

  private use<T>(call: (file: DiskFile) => Promise<T>): Promise<T> {
    return this.calls.run(() => call(this.file!));
  }

  private async close(): Promise<void> {
    const { file, uncached } = this;
    if (file === undefined) return;
    this.file = undefined;
    try {
      await uncached.w?.close();
      await uncached.r?.close();
    } finally {
      await file.close();
    }
  }
}

/** Makes a name durable. Some network file systems cannot fsync a directory, and leave that to their server. */
export async function syncParent(disk: Disk, path: string): Promise<void> {
  await unlessCode(["EINVAL", "ENOTSUP"], disk.syncDirectory(dirname(path)));
}
