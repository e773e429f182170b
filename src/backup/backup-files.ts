// The files that scheduled backups leave in a folder: `etcd-CLUSTER-20261220T021731Z.db`, with the time at which the state was current.

import { createHash } from "node:crypto";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { errorCode } from "#base";
import type { DatabaseImage } from "#proto";

/** Why a backup was broken off. */
export const STOPPING = "the member is stopping";
const NAME = /^etcd-([0-9a-f]+)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.db$/;

export interface Backup {
  readonly name: string;
  /** In hex. */
  readonly clusterId: string;
  /** Milliseconds since 1970. */
  readonly madeAt: number;
  readonly bytes: number;
}

/** @returns undefined when the name is not that of a backup */
export function backupOf(name: string, bytes: number): Backup | undefined {
  const found = NAME.exec(name);
  if (found === null) return undefined;
  const [, clusterId, year, month, ...rest] = found;
  const [day, hour, minute, second] = rest.map(Number);
  const madeAt = Date.UTC(Number(year), Number(month) - 1, day, hour, minute, second);
  return { name, clusterId, madeAt, bytes };
}

/** The backups in a folder, the newest first. */
export async function listBackups(directory: string): Promise<Backup[]> {
  const backups: Backup[] = [];
  for (const name of await readdir(directory)) {
    const bytes = NAME.test(name) ? await sizeOf(join(directory, name)) : undefined;
    const backup = bytes === undefined ? undefined : backupOf(name, bytes);
    if (backup !== undefined) backups.push(backup);
  }
  return backups.sort((a, b) => b.madeAt - a.madeAt);
}

/** Undefined for a file that another member has just deleted. */
async function sizeOf(path: string): Promise<number | undefined> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if (errorCode(error) === "ENOENT") return undefined;
    throw error;
  }
}

/** @param clusterId in hex @param madeAt milliseconds since 1970 */
export function backupName(clusterId: string, madeAt: number): string {
  return `etcd-${clusterId}-${new Date(madeAt).toISOString().replace(/[-:]|\.\d+/g, "")}.db`;
}

/** The content of a backup: the database, then its SHA-256. The next piece may take the memory of the one before. */
export async function* contentOf({ chunks }: DatabaseImage): AsyncGenerator<Uint8Array, void> {
  const sum = createHash("sha256");
  for await (const chunk of chunks) {
    sum.update(chunk);
    yield chunk;
  }
  yield sum.digest();
}
