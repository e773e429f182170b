// Defines the name and the contents of a backup, and lists the backups in a directory. A backup is named
// `etcd-CLUSTER-20261220T021731Z.db`, after the time at which its state was current. It contains the
// database, followed by its SHA-256.

import { createHash } from "node:crypto";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { errorCode } from "#base";
import type { DatabaseSnapshot } from "#proto";

/** The error message of a backup that is aborted by a shutdown. */
export const STOPPING = "the member is stopping";
const NAME = /^etcd-([0-9a-f]+)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.db$/;

export interface Backup {
  readonly name: string;
  /** The cluster ID in hex. */
  readonly clusterId: string;
  /** When the backed-up state was current, in milliseconds since the Unix epoch. */
  readonly madeAt: number;
  readonly bytes: number;
}

/** Parses a file name. Returns undefined if it is not the name of a backup. */
export function backupOf(name: string, bytes: number): Backup | undefined {
  const found = NAME.exec(name);
  if (found === null) return undefined;
  const [, clusterId, year, month, ...rest] = found;
  const [day, hour, minute, second] = rest.map(Number);
  const madeAt = Date.UTC(Number(year), Number(month) - 1, day, hour, minute, second);
  return { name, clusterId, madeAt, bytes };
}

/** Lists the backups in a directory, newest first. */
export async function listBackups(directory: string): Promise<Backup[]> {
  const backups: Backup[] = [];
  for (const name of await readdir(directory)) {
    const bytes = NAME.test(name) ? await sizeOf(join(directory, name)) : undefined;
    const backup = bytes === undefined ? undefined : backupOf(name, bytes);
    if (backup !== undefined) backups.push(backup);
  }
  return backups.sort((a, b) => b.madeAt - a.madeAt);
}

/** Returns undefined for a file that another member has just deleted. */
async function sizeOf(path: string): Promise<number | undefined> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if (errorCode(error) === "ENOENT") return undefined;
    throw error;
  }
}

/**
 * @param clusterId the cluster ID in hex
 * @param madeAt milliseconds since the Unix epoch
 */
export function backupName(clusterId: string, madeAt: number): string {
  return `etcd-${clusterId}-${new Date(madeAt).toISOString().replace(/[-:]|\.\d+/g, "")}.db`;
}

/** Yields the database and then its SHA-256. Each chunk may reuse the memory of the previous one. */
export async function* contentOf({ chunks }: DatabaseSnapshot): AsyncGenerator<Uint8Array, void> {
  const hash = createHash("sha256");
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}
