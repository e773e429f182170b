// Manages the file `keys.heads`, which speeds up a restart after a crash, and the installation of a snapshot,
// for large databases. Both have to rebuild the key index, which needs all records but not their values. The
// file holds just that part of each leaf (bbolt/leaf-heads.ts). It is only a cache: if it is missing,
// outdated, torn or from another database, the member reads more of the database and gets the same result.

import { type Disk, DiskError, type DiskFile, errorText, type Logger, WorkQueue } from "#base";
import type { BackendView, StorageBackend } from "./backend/backend.js";
import { TreeView } from "./backend/tree-view.js";
import { openReader } from "./bbolt/database.js";
import { parentOf } from "./disk/directories.js";
import { MemoryDisk } from "./disk/memory-disk.js";

/**
 * The file is written only if the disk has this fraction of the database's size free. It needs less than
 * that.
 */
const FREE_SHARE_MIN = 1 / 4;
/** A database of this size takes about a second to read. */
const BYTES_MIN = 1024 * 1024 * 1024;

export class LeafCache {
  /** Writes run one at a time, because they share the name of the temporary file. */
  private readonly turns = new WorkQueue();

  /** @param bytesMin the database size from which the file is worth writing */
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
    private readonly logger: Logger,
    readonly bytesMin = BYTES_MIN,
  ) {}

  /** Calls `read`, during which the backend uses the file to speed up walks over all revisions. */
  async use<T>(backend: Pick<StorageBackend, "leafCache">, read: () => T | Promise<T>): Promise<T> {
    const file = await this.open();
    backend.leafCache = file;
    try {
      return await read();
    } finally {
      backend.leafCache = undefined;
      await file?.close();
    }
  }

  /**
   * Like `use`, for a snapshot that `install` puts in place of the database. A worker thread writes the file
   * for it first, so that the main thread does not have to read the values.
   */
  async useForSnapshot(
    backend: Pick<StorageBackend, "leafCache">,
    snapshotPath: string,
    install: () => Promise<void>,
  ): Promise<void> {
    const bytes = (await this.disk.stat(snapshotPath))?.size ?? 0;
    if (bytes < this.bytesMin) return install();
    const openView = async (): Promise<BackendView> => {
      const { reader, file } = await openReader(this.disk, snapshotPath);
      return new TreeView(file, reader.pin(true), () => file.close(), true);
    };
    await this.turns.run(async () => {
      await this.write(bytes, openView);
      await this.use(backend, install);
    });
  }

  /**
   * Updates the file while requests are served. A failure is only logged.
   * @param signal aborts the work
   * @returns the size of the file
   */
  save(backend: Pick<StorageBackend, "openView" | "sizeInUse">, signal: AbortSignal): Promise<number> {
    return this.turns.run(() => this.write(backend.sizeInUse(), () => backend.openView(true), signal));
  }

  /** Deletes the file durably, after any write that is in progress. */
  remove(): Promise<void> {
    const { disk, path } = this;
    return this.turns.run(async () => {
      await disk.remove(path);
      await disk.remove(`${path}.new`);
      await disk.syncDirectory(parentOf(path));
    });
  }

  private async write(
    databaseBytes: number,
    openView: () => Promise<BackendView>,
    signal?: AbortSignal,
  ): Promise<number> {
    const { disk, path } = this;
    // An in-memory member always starts empty.
    if (disk instanceof MemoryDisk || signal?.aborted) return 0;
    try {
      if ((await disk.freeBytes(parentOf(path))) < FREE_SHARE_MIN * databaseBytes) return 0;
      const view = await openView();
      await view.saveHeads(disk, path, signal).finally(() => view.close());
      return (await disk.stat(path))?.size ?? 0;
    } catch (error) {
      if (!signal?.aborted)
        this.logger.warn("cannot write keys.heads; a restart after a crash will take longer", {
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
      this.logger.warn("cannot read keys.heads; reading the whole database instead", { error });
      return undefined;
    }
  }
}
