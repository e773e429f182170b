// Reads consecutive pages from the bbolt database file, and verifies them against the checksums that the
// file's page table stores. A short read or a mismatch is reported as corruption.

import type { DiskFile } from "#base";
import { CorruptBackendError } from "../backend/backend.js";
import { CONTINUED, sumOfPages } from "./page-table.js";

export class PageFile {
  constructor(
    readonly file: DiskFile,
    readonly pageSize: number,
  ) {}

  /** Reads `count` pages into the start of `target`, without verifying them. */
  read(page: number, count: number, target: Uint8Array): void {
    const length = count * this.pageSize;
    const got = this.file.readSync(page * this.pageSize, target, 0, length);
    if (got < length) this.damaged("the file ends early", page);
  }

  /** Verifies `bytes`, the run that starts at `page`, against its page table entry. */
  check(page: number, bytes: Uint8Array, entry: number): void {
    if (entry <= CONTINUED) this.damaged("a page in use counts as free", page);
    if (sumOfPages(bytes) !== entry) this.damaged("checksum mismatch", page);
  }

  damaged(detail: string, page: number): never {
    throw new CorruptBackendError(this.file.path, detail, { page, offset: page * this.pageSize });
  }
}
