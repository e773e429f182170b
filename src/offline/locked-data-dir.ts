// Locks the data directory of a stopped member, so that no member can start on it meanwhile.

import { existsSync, lchownSync, lstatSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "#base";
import {
  allOrNothing,
  DataDirError,
  databasePaths,
  dataDirPaths,
  NodeDisk,
  openDataDir,
  takeOverLmdb,
} from "#storage";
import { OfflineError } from "./offline-error.js";

const RETRY_MS = 100;

export interface OfflineOptions {
  /** How long to wait for a member that runs on the directory; 0 for ever. */
  readonly lockTimeoutMs: number;
}

/**
 * Locks the data directory and runs `work` on the database file. That of an earlier release becomes etcd's file first. Throws OfflineError
 * when there is no database, DataDirError when it is in use.
 */
export async function withDataDir(
  dataDir: string,
  { lockTimeoutMs }: OfflineOptions,
  logger: Logger,
  work: (database: string) => Promise<void>,
): Promise<void> {
  const { member, snap } = dataDirPaths(dataDir);
  const { lmdb, bbolt } = databasePaths(snap);
  if (!existsSync(lmdb) && !existsSync(bbolt)) {
    throw new OfflineError(`stat ${bbolt}: no such file or directory`);
  }
  const locked = await openWithin(dataDir, lockTimeoutMs);
  try {
    await takeOverLmdb(new NodeDisk(), snap, logger);
    // Where `work` writes the new one.
    await allOrNothing([`${bbolt}.tmp`], () => work(bbolt));
  } finally {
    leaveToOwner(member);
    await locked.release();
  }
}

/**
 * Gives the files that root has written to the member's user, who could not open them otherwise. This is for
 * programs that call the library as root; etcdutl takes the identity of that user beforehand.
 */
function leaveToOwner(directory: string): void {
  const { uid, gid } = statSync(directory);
  if (uid === 0 || process.geteuid?.() !== 0) return;
  const handOver = (parent: string): void => {
    for (const name of readdirSync(parent)) {
      const path = join(parent, name);
      const stats = lstatSync(path);
      // Links of either kind may lead to files outside the directory.
      if (stats.isDirectory()) handOver(path);
      else if (stats.nlink > 1) continue;
      if (stats.uid === 0) lchownSync(path, uid, gid);
    }
  };
  handOver(directory);
}

async function openWithin(dataDir: string, timeoutMs: number): ReturnType<typeof openDataDir> {
  const disk = new NodeDisk();
  const began = performance.now();
  for (;;) {
    try {
      return await openDataDir(disk, { dataDir });
    } catch (error) {
      const isLate = timeoutMs > 0 && performance.now() - began >= timeoutMs;
      if (!(error instanceof DataDirError) || !error.isInUse || isLate) throw error;
      await delay(RETRY_MS);
    }
  }
}
