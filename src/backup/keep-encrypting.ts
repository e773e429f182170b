// Keeps a member from saving plain backups after encrypted ones, unless the operator has asked for that. A key that
// is missing from the settings usually comes from a variable that is unset by mistake. The evidence is the backup
// location, because it outlasts the member's disk.

import { listHistories, listHistory, listNewest } from "./archive/listing.js";
import { listBackupsIn } from "./backup-files.js";
import { type BackupStore, unlessDenied } from "./store/index.js";

/**
 * Returns a function to await before each write without encryption. It lists the location until it has passed once.
 * @param clusterId in hex
 */
export function plainWriteCheck(store: BackupStore, clusterId: string): () => Promise<void> {
  let hasPassed = false;
  return async () => {
    if (hasPassed) return;
    const newest = await newestFileOf(store, clusterId);
    hasPassed = newest === undefined || !newest.endsWith(".age");
    if (hasPassed) return;
    throw new Error(
      `${newest} is encrypted, but this member has no public key. Set --backup-recipients, or end the encryption with --backup-recipients=none`,
    );
  };
}

async function newestFileOf(store: BackupStore, clusterId: string): Promise<string | undefined> {
  // A restore with a new token changes the cluster ID.
  const backup =
    (await listBackupsIn(store, clusterId)).at(0) ?? (await unlessDenied(listBackupsIn(store), [])).at(0);
  const segment = await unlessDenied(newestSegmentOf(store, clusterId), undefined);
  return segment !== undefined && segment.timeMs > (backup?.madeAt ?? 0) ? segment.path : backup?.name;
}

async function newestSegmentOf(store: BackupStore, clusterId: string) {
  const [directory] = await listHistories(store, clusterId);
  if (directory === undefined) return undefined;
  return (await listNewest(store, (await listHistory(store, directory)).groups)).at(-1);
}
