// Deletes the parts of the archive that no full backup needs any more. --backup-keep decides which full
// backups are kept, and every point after the oldest of them stays restorable.

import type { BackupStore } from "../store/index.js";
import { listGroup, listHistories, listHistory, listNewest } from "./listing.js";
import type { Base } from "./names.js";

/**
 * Returns the index below which a history's segments may be deleted.
 * @param kept the bases whose full backup exists
 * @param isLive whether a member may still be writing the history, and so may be about to add a base
 */
export function neededFrom(kept: readonly Base[], isLive: boolean): number {
  if (kept.length > 0) return Math.min(...kept.map(({ index }) => index));
  return isLive ? 0 : Number.POSITIVE_INFINITY;
}

/** @param own the directory of the history that this member follows */
export async function prune(store: BackupStore, clusterId: string, own: string | undefined): Promise<void> {
  const histories = await listHistories(store, clusterId);
  for (const directory of histories) {
    const { bases, groups } = await listHistory(store, directory);
    // A base is written after its backup. Listed in this order, a base without a backup has really lost it.
    const backups = new Set((await store.list("", "etcd-")).map(({ name }) => name));
    const kept = bases.filter(({ name }) => backups.has(name));
    const from = neededFrom(kept, directory === own || directory === histories[0]);
    // The members recognize a history by its last segment, even if a full backup is ahead of that.
    const end = Number.isFinite(from) ? ((await listNewest(store, groups)).at(-1)?.last ?? 0) : from;
    await deleteBelow(store, groups, Math.min(from, end));
    for (const base of bases) if (!kept.includes(base)) await store.delete(base.path);
  }
}

async function deleteBelow(store: BackupStore, groups: readonly string[], index: number): Promise<void> {
  for (const group of groups) {
    const segments = await listGroup(store, group);
    const obsolete = segments.filter(({ last }) => last < index);
    for (const { path } of obsolete) await store.delete(path);
    if (obsolete.length < segments.length) return;
  }
}
