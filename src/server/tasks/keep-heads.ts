// Keeps what a start needs of a large database in a file, for the start after a crash. A thread brings the
// file up to date once the member runs, as it may be old, and then each time that so much was written that a
// start would take a second longer.

import type { KeptHeads, StorageBackend } from "#storage";
import type { BackgroundTask } from "./background-task.js";

/** The file is written whole each time. So it must also be a small part of what was written since. */
const FILES_MIN = 4;

export class KeepHeads implements BackgroundTask {
  private readonly stopped = new AbortController();
  /** The file is due once the backend has written this many bytes. */
  private dueAt = 0;

  constructor(
    private readonly heads: Pick<KeptHeads, "bytesMin" | "save">,
    private readonly backend: Pick<StorageBackend, "bytesWritten" | "openView" | "sizeInUse">,
  ) {}

  onTick(): void {
    const { backend } = this;
    const { bytesMin } = this.heads;
    const written = backend.bytesWritten();
    if (written < this.dueAt || backend.sizeInUse() < bytesMin) return;
    this.dueAt = Number.POSITIVE_INFINITY;
    void this.heads.save(backend, this.stopped.signal).then((fileBytes) => {
      this.dueAt = written + Math.max(bytesMin, FILES_MIN * fileBytes);
    });
  }

  stop(): void {
    this.stopped.abort();
  }
}
