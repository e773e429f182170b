// The lock by which an etcd that has a database open keeps other programs from writing to it: etcd itself, and tools such as
// `etcdutl defrag`. It is taken shared, so that programs that only read the file may go on.
//
// It belongs to the file and not to its name: a file that takes the place of another one has to be locked before.

import * as fs from "node:fs";
import type { DiskLock } from "#base";
import { openLocked } from "./flock.js";

interface Held {
  readonly fd: number;
  users: number;
}

/** By device and inode. What this process has locked it need not ask the kernel for again. */
const held = new Map<string, Held>();

/** Locks the database at `file`, which is made, empty, if it is missing. Undefined: another program writes to it. */
export function lockDatabase(file: string): DiskLock | undefined {
  if (process.platform === "win32") return { release: async () => {} };
  const known = fs.statSync(file, { bigint: true, throwIfNoEntry: false });
  const lock = (known && held.get(nameOf(known))) ?? acquire(file);
  if (lock === undefined) return undefined;
  lock.users++;
  let isReleased = false;
  return {
    release: async () => {
      if (isReleased) return;
      isReleased = true;
      if (--lock.users > 0) return;
      held.delete(nameOf(fs.fstatSync(lock.fd, { bigint: true })));
      fs.closeSync(lock.fd);
    },
  };
}

function acquire(file: string): Held | undefined {
  const fd = openLocked(file, "shared");
  if (fd === undefined) return undefined;
  const lock = { fd, users: 0 };
  held.set(nameOf(fs.fstatSync(fd, { bigint: true })), lock);
  return lock;
}

function nameOf({ dev, ino }: fs.BigIntStats): string {
  return `${dev}:${ino}`;
}
