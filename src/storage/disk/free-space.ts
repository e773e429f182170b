// Converts the result of statfs(2) to bytes. Linux counts blocks in units of `frsize`; `bsize` is only the
// preferred size of a transfer. The two differ on FUSE file systems: by a factor of 256 on virtiofs.

import { execFile } from "node:child_process";

const FUSE_SUPER_MAGIC = 0x65735546;
const STAT_TIMEOUT_MS = 5000;

export interface FileSystemStats {
  readonly type: number;
  readonly blocks: number;
  readonly bavail: number;
  readonly bsize: number;
  /** Older releases of Node do not report it. */
  readonly frsize?: number;
}

/** The result of stat(1) by path, so that the program runs once for each directory. */
const fragmentSizes = new Map<string, Promise<number | undefined>>();

/**
 * The bytes that an unprivileged user can still write to the file system of `path`. They are infinite on one
 * that reports no size, such as ramfs, where only a failed write shows that it is full.
 */
export async function availableBytes(path: string, stats: FileSystemStats): Promise<number> {
  const { type, blocks, bavail, bsize, frsize } = stats;
  if (blocks === 0 && bavail === 0) return Number.POSITIVE_INFINITY;
  if (frsize !== undefined || type !== FUSE_SUPER_MAGIC) return bavail * (frsize || bsize);
  if (!fragmentSizes.has(path)) fragmentSizes.set(path, askFragmentSize(path));
  return bavail * ((await fragmentSizes.get(path)) ?? bsize);
}

/** Undefined on a system without stat(1). */
function askFragmentSize(path: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    execFile("stat", ["-f", "-c", "%S", "--", path], { timeout: STAT_TIMEOUT_MS }, (error, stdout) =>
      resolve(error === null && Number(stdout) > 0 ? Number(stdout) : undefined),
    );
  });
}
