// Checks that backups are of the history that a cluster has. The cluster ID does not prove it, because a
// restored cluster can keep its ID and then use the same revisions for other writes.

import type { KeyValue } from "#proto";
import { isSame, type Keys } from "./plan.js";

/**
 * Returns a key that shows that the cluster never had the backups' state, or undefined if there is none.
 * @param backedUp the keys in the backups at `revision`
 * @param live the cluster's keys at `liveRevision`, which is `revision` or later
 */
export function contradiction(
  backedUp: Keys,
  revision: number,
  live: Keys,
  liveRevision: number,
): KeyValue | undefined {
  for (const [name, kv] of live) {
    if (kv.createRevision > revision) continue;
    const old = backedUp.get(name);
    if (old?.createRevision !== kv.createRevision) return kv;
    const isUnchanged = old.modRevision === kv.modRevision && old.version === kv.version && isSame(old, kv);
    if (kv.modRevision <= revision ? !isUnchanged : kv.version <= old.version) return kv;
  }
  if (liveRevision > revision) return undefined;
  return [...backedUp].find(([name]) => !live.has(name))?.[1];
}
