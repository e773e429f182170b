// Lets members with different user IDs share a backup directory. Backups are private to their writer, unless
// the operator has made the directory a shared one in the usual way: writable by its group, and setgid.
//
// Members never read each other's files, but they all list and write the subdirectories. So those are open to
// every user who may write to the backup directory, and could therefore replace them anyway.

import { constants } from "node:fs";
import { open, stat } from "node:fs/promises";
import { errorCode } from "#base";

const SHARED = 0o2020;
/** Without the setgid bit, because systemd's RestrictSUIDSGID rejects every chmod that has it. */
const SHARED_DIRECTORY = 0o770;
const SHARED_FILE = 0o640;
const PUBLIC_DIRECTORY = 0o777;
const STICKY = 0o1000;
const GROUP_WRITE = 0o020;
const OTHERS_WRITE = 0o002;
const UNCHANGED = -1;

/** The path belongs to another member, was removed by one or is a symlink, or the mount fixes its access. */
const NOT_OURS = ["EPERM", "EACCES", "ENOENT", "ELOOP", "ENOTSUP", "EINVAL"];

/** Opens a file or subdirectory to the other members whatever the umask is, if the backup directory `root` is shared. */
export async function shareWithGroup(root: string, path: string): Promise<void> {
  const { mode, gid } = await stat(root);
  const isShared = (mode & SHARED) === SHARED;
  const isOpenTo = (write: number): boolean => (mode & (write | STICKY)) === write;
  if (!isShared && !isOpenTo(GROUP_WRITE) && !isOpenTo(OTHERS_WRITE)) return;
  try {
    // Another user of the directory could replace the path by a symlink to one of the member's own files.
    const handle = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const found = await handle.stat();
      if (!found.isDirectory() && !isShared) return;
      const isPublic = found.isDirectory() && isOpenTo(OTHERS_WRITE);
      // A subdirectory that is not setgid gives files their writer's group.
      if (found.gid !== gid && !isPublic) await handle.chown(UNCHANGED, gid);
      const wanted = isPublic ? PUBLIC_DIRECTORY : found.isDirectory() ? SHARED_DIRECTORY : SHARED_FILE;
      if ((found.mode & wanted) !== wanted) await handle.chmod((found.mode & 0o777) | wanted);
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (!NOT_OURS.includes(errorCode(error) ?? "")) throw error;
  }
}
