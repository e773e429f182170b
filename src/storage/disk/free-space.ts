// Converts the result of statfs(2) to bytes. Linux counts blocks in units of `frsize`; `bsize` is only the
// preferred size of a transfer. The two differ on FUSE file systems: by a factor of 256 on virtiofs.

import { spawnSync } from "node:child_process";

const FUSE_SUPER_MAGIC = 0x65735546;
const STAT_TIMEOUT_MS = 5000;

export interface FileSystemStats {
  readonly type?: number;
  readonly blocks: number;
  readonly bavail: number;
  readonly bsize: number;
  /** Older releases of Node do not report it. */
  readonly frsize?: number;
}

export interface DiskSpace {
  readonly totalBytes: number;
  /**
   * What an unprivileged user can still write. It is infinite on a file system that reports no size, such as
   * ramfs, where only a failed write shows that it is full.
   */
  readonly freeBytes: number;
}

/** The result of stat(1) by path, so that the program runs once for each. It is 0 without that program. */
const fragmentSizes = new Map<string, number>();

/** @param stats what statfs(2) has just returned for `path`, which shows that its file system responds */
export function diskSpace(path: string, stats: FileSystemStats): DiskSpace {
  const { type, blocks, bavail, bsize, frsize } = stats;
  if (blocks === 0 && bavail === 0) return { totalBytes: 0, freeBytes: Number.POSITIVE_INFINITY };
  const unit = (frsize ?? (type === FUSE_SUPER_MAGIC ? fragmentSize(path) : 0)) || bsize;
  return { totalBytes: blocks * unit, freeBytes: bavail * unit };
}

function fragmentSize(path: string): number {
  const options = { timeout: STAT_TIMEOUT_MS, killSignal: "SIGKILL", encoding: "utf8" } as const;
  const size =
    fragmentSizes.get(path) ?? Number(spawnSync("stat", ["-f", "-c", "%S", "--", path], options).stdout ?? 0);
  fragmentSizes.set(path, size);
  return size;
}
