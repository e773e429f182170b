// Takes the flock on a database file that etcd and tools such as `etcdutl defrag` respect, so that they
// cannot write to it while this process has it open. The lock is shared, so read-only tools still work.
//
// The lock belongs to the inode and not to the name, so a file that replaces the database must be locked
// again. As in etcd, that happens after the rename, because a lock keeps the file open.

import * as fs from "node:fs";
import type { DiskLock } from "#base";
import { openLocked } from "./flock.js";

interface Held {
  readonly fd: number;
  users: number;
}

/** The locks that this process holds, by device and inode. They are counted instead of being taken again. */
const held = new Map<string, Held>();

/**
 * Locks the database, and creates an empty file if it is missing. Returns undefined if another process is
 * writing to it.
 */
export async function lockDatabase(file: string): Promise<DiskLock | undefined> {
  if (process.platform === "win32") return { release: async () => {} };
  const known = fs.statSync(file, { bigint: true, throwIfNoEntry: false });
  const lock = (known && held.get(fileIdOf(known))) ?? acquire(file);
  if (lock === undefined) return undefined;
  lock.users++;
  let isReleased = false;
  return {
    release: async () => {
      if (isReleased) return;
      isReleased = true;
      if (--lock.users > 0) return;
      held.delete(fileIdOf(fs.fstatSync(lock.fd, { bigint: true })));
      fs.closeSync(lock.fd);
    },
  };
}

function acquire(file: string): Held | undefined {
  const fd = openLocked(file, "shared");
  if (fd === undefined) return undefined;
  const lock = { fd, users: 0 };
  held.set(fileIdOf(fs.fstatSync(fd, { bigint: true })), lock);
  return lock;
}

function fileIdOf({ dev, ino }: fs.BigIntStats): string {
  return `${dev}:${ino}`;
}
