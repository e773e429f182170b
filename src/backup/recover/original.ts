// Keeps a member's files as they were before a recovery. The copy is a complete data directory, with its WAL
// inside. It is below `member`, because the directory above may belong to another user.

import type { Disk } from "#base";
import type { History } from "#cluster";
import type { StoppedMember } from "#server";
import { copyFile, dataDirPaths } from "#storage";

/** Locks, caches and temporary files are left out. */
const KEPT = /^(?:db|removed|history\.json|auto-join\.json)$|\.(?:snap|wal)$/;

/** Returns where the data from before `history` is kept, relative to the data directory. */
export function originalPath({ id }: History): string {
  return `member/before-recovery-${id}`;
}

/** The copy gets its name only once it is complete and durable. */
export async function keepOriginal({ disk, dataDir }: StoppedMember["files"], path: string): Promise<void> {
  const { memberDirectory, snapDirectory, walDirectory } = dataDir;
  const building = `${memberDirectory}/before-recovery.tmp`;
  const { member, snap, wal } = dataDirPaths(building);
  await disk.removeTree(building);
  try {
    await copyDirectory(disk, snapDirectory, snap);
    await copyDirectory(disk, walDirectory, wal);
    await copyDirectory(disk, memberDirectory, member);
    await disk.syncDirectory(building);
    await disk.rename(building, path);
  } finally {
    await disk.removeTree(building);
  }
  await disk.syncDirectory(memberDirectory);
}

async function copyDirectory(disk: Disk, from: string, to: string): Promise<void> {
  await disk.makeDirectory(to, 0o700);
  for (const name of await disk.list(from))
    if (KEPT.test(name)) await copyFile(disk, `${from}/${name}`, `${to}/${name}`);
  await disk.syncDirectory(to);
}
