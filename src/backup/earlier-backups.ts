// Finds the backups that forbid a member to bootstrap an empty cluster. Machines that have lost their disks, or
// start before those are mounted, would otherwise serve an empty store without authentication.

import { listHistories } from "./archive/listing.js";
import { lookalikeOf } from "./backup-files.js";
import { lineageOfBackup, loadLabels, NO_LABELS } from "./labels.js";
import { type BackupStore, unlessDenied } from "./store/index.js";

/**
 * Whether a location has backups with this cluster ID, or of a cluster that was restored from those. A restore
 * with a new token gives the data an ID that the members' original flags do not.
 * @param clusterId in hex
 */
export async function hasBackupsOf(store: BackupStore, clusterId: string): Promise<boolean> {
  const own = await store.list("", `etcd-${clusterId}-`);
  if (own.some(({ name, bytes }) => lookalikeOf(name, bytes) !== undefined)) return true;
  // Credentials may cover only the names of this cluster's full backups.
  if ((await unlessDenied(listHistories(store, clusterId), [])).length > 0) return true;
  const labels = await unlessDenied(loadLabels(store), NO_LABELS);
  const ownIds = new Set(labels.histories.filter((one) => one.clusterId === clusterId).map(({ id }) => id));
  if (ownIds.size === 0) return false;
  return (await unlessDenied(store.list("", "etcd-"), [])).some(({ name }) =>
    lineageOfBackup(labels, name)?.ancestors.some((id) => ownIds.has(id)),
  );
}
