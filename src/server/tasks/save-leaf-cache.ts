// A background task that keeps the cache file `keys.heads` up to date. It is a copy of the database's records
// without their values, from which a member with a large database rebuilds its key index quickly after a
// crash. A worker thread rewrites the file once after startup, because it may be stale. It does so again
// whenever enough has been written to make a restart take a second longer.

import type { LeafCache, StorageBackend } from "#storage";
import type { BackgroundTask } from "./background-task.js";

/**
 * The file is rewritten in full, so the database must have written at least this many times its size first.
 */
const FILES_MIN = 4;

export class SaveLeafCache implements BackgroundTask {
  private readonly stopped = new AbortController();
  /** The file is due once the backend has written this many bytes. */
  private dueAt = 0;

  constructor(
    private readonly cache: Pick<LeafCache, "bytesMin" | "remove" | "save">,
    private readonly backend: Pick<StorageBackend, "bytesWritten" | "openView" | "sizeInUse">,
  ) {}

  onTick(): void {
    const { backend } = this;
    const { bytesMin } = this.cache;
    const written = backend.bytesWritten();
    if (written < this.dueAt || backend.sizeInUse() < bytesMin) return;
    this.dueAt = Number.POSITIVE_INFINITY;
    void this.cache.save(backend, this.stopped.signal).then((fileBytes) => {
      this.dueAt = written + Math.max(bytesMin, FILES_MIN * fileBytes);
    });
  }

  /** Deletes the file, and has the next tick write it from scratch. */
  async discard(): Promise<void> {
    await this.cache.remove();
    this.dueAt = 0;
  }

  stop(): void {
    this.stopped.abort();
  }
}
