// What a start needs of a large database, kept in a file (bbolt/leaf-heads.ts) for the start after a crash. The file is only a help: without
// it, or with one that is old, torn or of another database, a start reads more of the database and finds the same.

import { type Disk, DiskError, type DiskFile, errorText, type Logger } from "#base";
import type { StorageBackend } from "./backend/backend.js";
import { parentOf } from "./disk/directories.js";
import { MemoryDisk } from "./disk/memory-disk.js";

/** The disk must have room for this share of the database, or the file might take the last of it. It is smaller than that. */
const FREE_SHARE_MIN = 1 / 4;

export class KeptHeads {
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
    private readonly logger: Logger,
  ) {}

  /** Calls `read`, during which the backend takes what it can from the file when it walks over all revisions. */
  async use<T>(backend: Pick<StorageBackend, "keptHeads">, read: () => T): Promise<T> {
    const file = await this.open();
    backend.keptHeads = file;
    try {
      return read();
    } finally {
      backend.keptHeads = undefined;
      await file?.close();
    }
  }

  /** Brings the file up to date. Requests go on meanwhile. A failure is logged. @param signal ends it @returns the size of the file */
  async save(backend: Pick<StorageBackend, "openView" | "sizeInUse">, signal: AbortSignal): Promise<number> {
    const { disk, path } = this;
    // A member in memory starts empty.
    if (disk instanceof MemoryDisk) return 0;
    try {
      if ((await disk.freeBytes(parentOf(path))) < FREE_SHARE_MIN * backend.sizeInUse()) return 0;
      const view = await backend.openView(true);
      await view.saveHeads(disk, path, signal).finally(() => view.close());
      return (await disk.stat(path))?.size ?? 0;
    } catch (error) {
      if (!signal.aborted)
        this.logger.warn("cannot keep what a start needs; after a crash it reads more of the database", {
          error: errorText(error),
        });
      return 0;
    }
  }

  private async open(): Promise<DiskFile | undefined> {
    const { disk, path } = this;
    try {
      await disk.remove(`${path}.new`);
      return (await disk.stat(path)) && (await disk.open(path, "r"));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("cannot read what was kept for the start; reading the whole database", { error });
      return undefined;
    }
  }
}
