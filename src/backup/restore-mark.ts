// Marks a data directory for as long as a restore into it is unfinished, so that no member starts there without
// data (storage/datadir.ts). The mark outlasts a kill, a signal and a power failure. A restore that reports its
// failure removes the mark, and one that succeeds also removes what killed ones have left.

import { existsSync, readdirSync, rmSync } from "node:fs";
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import { unlessCode } from "#base";
import { OfflineError } from "#offline";
import { isRestoreLeftover, NodeDisk, syncAncestors, temporaryName } from "#storage";

/** Removing a directory fails like this if another program has filled, replaced or mounted it. */
const TAKEN_OVER = ["ENOENT", "ENOTEMPTY", "EEXIST", "ENOTDIR", "EBUSY"];

/** @throws OfflineError unless the directory is missing, or has only the files of unfinished restores */
export function checkRestorable(dataDir: string): void {
  if (existsSync(dataDir) && !readdirSync(dataDir).every(isRestoreLeftover))
    throw new OfflineError(`data-dir ${JSON.stringify(dataDir)} not empty or could not be read`);
}

/**
 * Creates the data directory if it is missing, and removes it again if `restore` fails and leaves it empty.
 * @param restore gets the mark, which is a directory for its temporary files
 */
export async function whileMarked<T>(dataDir: string, restore: (mark: string) => Promise<T>): Promise<T> {
  const [disk, existed] = [new NodeDisk(), existsSync(dataDir)];
  const leftovers = existed ? readdirSync(dataDir).filter(isRestoreLeftover) : [];
  const mark = temporaryName(join(dataDir, "restore"));
  await disk.makeDirectory(mark);
  try {
    await syncAncestors(disk, mark);
    const result = await restore(mark);
    // Their restore may still be running, but it can no longer succeed.
    for (const name of leftovers)
      rmSync(join(dataDir, name), { recursive: true, force: true, maxRetries: 5 });
    rmSync(mark, { recursive: true, force: true });
    return result;
  } catch (error) {
    rmSync(mark, { recursive: true, force: true });
    if (!existed) await unlessCode(TAKEN_OVER, rmdir(dataDir));
    throw error;
  }
}
