// Decides whether a write with O_DSYNC may stand in for an fsync. Linux leaves that to each file system. For a
// FUSE file that was opened with direct_io, it only passes the flag on to a server that may ignore it. A
// stacked or network file system depends on what is behind it. So only the local file systems listed here are
// trusted, and all others get an explicit fdatasync, as from etcd.

import { stat, statfs } from "node:fs/promises";

/** The `f_type` values of statfs(2) on Linux. */
const TRUSTED = new Set([
  0xef53, // ext2, ext3 and ext4
  0x58465342, // XFS
]);

/** The bits of `st_dev` that hold the major number, which is 0 unless the file is on a block device. */
const MAJOR_BITS = 0xfff00;

/** Whether the file system of `path` is known to honor O_DSYNC. One that cannot be identified is not. */
export async function honorsDsync(path: string): Promise<boolean> {
  if (process.platform !== "linux") return false;
  // A 9P mount reports the type of its server's file system, so the type alone proves nothing.
  return Promise.all([statfs(path), stat(path)]).then(
    ([{ type }, { dev }]) => TRUSTED.has(type) && (dev & MAJOR_BITS) !== 0,
    () => false,
  );
}
