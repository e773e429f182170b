// Implements --memory-mlock, which keeps the database file in the page cache by mapping it and locking the
// mapping. Node exposes neither mmap nor mlock, so they are called through the optional package koffi.
//
// Only the file is locked. With mlockall, V8 could not return pages to the system, and would abort the
// process.

import { getSystemErrorName } from "node:util";
import { type Koffi, loadKoffi } from "../disk/koffi.js";

const READABLE = 1;
const SHARED = 1;
/** The file grows by this much before the lock is extended. */
const STEP_BYTES = 16 << 20;
/**
 * A mapping must begin at a page boundary. This is the largest page size, used by some arm64 and ppc64le
 * kernels.
 */
const PAGE_BYTES_MAX = 64 << 10;

export class PageLock {
  private readonly koffi = findKoffi();
  private readonly maps: { readonly start: number; readonly length: number }[] = [];
  private locked = 0;

  constructor(private readonly path: string) {}

  /** Locks the first `bytes` of the open file, or nearly all of them. @throws Error that names the remedy */
  extend(descriptor: number, bytes: number): void {
    const length = bytes - this.locked;
    if (length <= 0 || (this.maps.length > 0 && length < STEP_BYTES)) return;
    const library = this.koffi.load(null);
    const map = library.func(
      "uintptr_t mmap(uintptr_t address, size_t length, int protection, int flags, int file, int64_t offset)",
    );
    const lock = library.func("int mlock(uintptr_t address, size_t length)");
    const start = map(0, length, READABLE, SHARED, descriptor, this.locked);
    // A failed mmap returns the highest address (MAP_FAILED).
    if (start > Number.MAX_SAFE_INTEGER || lock(start, length) !== 0) this.throwLockError();
    this.maps.push({ start, length });
    this.locked = bytes - (bytes % PAGE_BYTES_MAX);
  }

  release(): void {
    const unmap = this.koffi.load(null).func("int munmap(uintptr_t address, size_t length)");
    for (const { start, length } of this.maps.splice(0)) unmap(start, length);
  }

  private throwLockError(): never {
    const code = getSystemErrorName(-this.koffi.errno());
    throw new Error(
      `--memory-mlock: the system does not lock the pages of ${this.path} (${code}): allow the process to lock any amount of memory, ` +
        "with LimitMEMLOCK=infinity in its systemd unit or `ulimit -l unlimited`",
    );
  }
}

function findKoffi(): Koffi {
  if (process.platform !== "linux") throw new Error("--memory-mlock is supported only on Linux");
  try {
    return loadKoffi();
  } catch (error) {
    throw new Error("--memory-mlock needs the package koffi beside etcd-ts: npm install koffi", {
      cause: error,
    });
  }
}
