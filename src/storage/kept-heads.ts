// What a start needs of a large database, kept in a file (bbolt/leaf-heads.ts) for the start after a crash, and for the installation of an image. The
// file is only a help: without it, or with one that is old, torn or of another database, a member reads more of the database and finds the same.

import { type Disk, DiskError, type DiskFile, errorText, type Logger, WorkQueue } from "#base";
import type { BackendView, StorageBackend } from "./backend/backend.js";
import { TreeView } from "./backend/tree-view.js";
import { openReader } from "./bbolt/database.js";
import { parentOf } from "./disk/directories.js";
import { MemoryDisk } from "./disk/memory-disk.js";

/** The disk must have room for this share of the database, or the file might take the last of it. It is smaller than that. */
const FREE_SHARE_MIN = 1 / 4;
/** Of a database that takes about a second to read. */
const BYTES_MIN = 1024 * 1024 * 1024;

export class KeptHeads {
  /** One at a time, since they share the name of the unfinished file. */
  private readonly turns = new WorkQueue();

  /** @param bytesMin of a database for which the file is worth its work */
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
    private readonly logger: Logger,
    readonly bytesMin = BYTES_MIN,
  ) {}

  /** Calls `read`, during which the backend takes what it can from the file when it walks over all revisions. */
  async use<T>(backend: Pick<StorageBackend, "keptHeads">, read: () => T | Promise<T>): Promise<T> {
    const file = await this.open();
    backend.keptHeads = file;
    try {
      return await read();
    } finally {
      backend.keptHeads = undefined;
      await file?.close();
    }
  }

  /**
   * As `use`, for a database that `install` puts in the place of the backend's. A thread makes the file for it first, because a member answers nothing
   * while it walks over all revisions itself.
   */
  async useForSnapshot(
    backend: Pick<StorageBackend, "keptHeads">,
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

  /** Brings the file up to date. Requests go on meanwhile. A failure is logged. @param signal ends it @returns the size of the file */
  save(backend: Pick<StorageBackend, "openView" | "sizeInUse">, signal: AbortSignal): Promise<number> {
    return this.turns.run(() => this.write(backend.sizeInUse(), () => backend.openView(true), signal));
  }

  private async write(
    databaseBytes: number,
    openView: () => Promise<BackendView>,
    signal?: AbortSignal,
  ): Promise<number> {
    const { disk, path } = this;
    // A member in memory starts empty.
    if (disk instanceof MemoryDisk || signal?.aborted) return 0;
    try {
      if ((await disk.freeBytes(parentOf(path))) < FREE_SHARE_MIN * databaseBytes) return 0;
      const view = await openView();
      await view.saveHeads(disk, path, signal).finally(() => view.close());
      return (await disk.stat(path))?.size ?? 0;
    } catch (error) {
      if (!signal?.aborted)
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
