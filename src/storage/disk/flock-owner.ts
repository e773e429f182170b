// Finds the process that holds a flock(2) or fcntl lock on a file, by reading /proc/locks on Linux. etcd
// holds such locks on its database and its WAL segments, and Node has no call to test them. Read-only tools
// take shared locks, which are listed as READ and are ignored here. A line has the fields number, kind, mode,
// access, pid, device:inode and range:
//
//   1: FLOCK  ADVISORY  WRITE 4711 fe:01:1835035 0 EOF

import * as fs from "node:fs";
import { promisify } from "node:util";

/**
 * Returns the pid of another process with a write lock on any of `paths`, 0 if its pid is not visible from
 * here, or undefined if there is none.
 */
export async function flockOwner(paths: readonly string[]): Promise<number | undefined> {
  if (process.platform !== "linux") return undefined;
  // Some containers hide this file. Our own lock is then the only protection.
  const table = await promisify(fs.readFile)("/proc/locks", "latin1").catch(() => undefined);
  if (table === undefined) return undefined;
  const owners = parseLocks(table);
  for (const path of paths) {
    const stat = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
    if (stat === undefined) continue;
    const pid = owners.get(`${deviceText(stat.dev)}:${stat.ino}`);
    if (pid !== undefined && pid !== process.pid) return pid;
  }
  return undefined;
}

/** "major:minor:inode" to pid. */
export function parseLocks(table: string): Map<string, number> {
  const owners = new Map<string, number>();
  for (const line of table.split("\n")) {
    const match = /^\d+: +(?:FLOCK|POSIX|OFDLCK) +\S+ +WRITE +(-?\d+) +([0-9a-f]+:[0-9a-f]+:\d+) /.exec(line);
    if (match !== null) owners.set(match[2], Math.max(0, Number(match[1])));
  }
  return owners;
}

/** A device number as /proc/locks writes it: major and minor in two hex digits or more. */
function deviceText(device: bigint): string {
  const major = Number(((device >> 8n) & 0xfffn) | ((device >> 32n) & 0xfffff000n));
  const minor = Number((device & 0xffn) | ((device >> 12n) & 0xffffff00n));
  return `${major.toString(16).padStart(2, "0")}:${minor.toString(16).padStart(2, "0")}`;
}
