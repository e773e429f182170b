// Converts the result of statfs(2) to bytes. Linux counts blocks in units of `frsize`; `bsize` is only the
// preferred size of a transfer. The two differ on FUSE file systems: by a factor of 256 on virtiofs.

export interface FileSystemStats {
  readonly blocks: number;
  readonly bavail: number;
  readonly bsize: number;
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

export function diskSpace({ blocks, bavail, bsize, frsize }: FileSystemStats): DiskSpace {
  if (blocks === 0 && bavail === 0) return { totalBytes: 0, freeBytes: Number.POSITIVE_INFINITY };
  const unit = frsize || bsize;
  return { totalBytes: blocks * unit, freeBytes: bavail * unit };
}
