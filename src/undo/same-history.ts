// Checks that backups are of the history that a cluster has. The cluster ID does not prove it, because a
// restored cluster can keep its ID and then use the same revisions for other writes.

import { compareBytes } from "#base";
import type { KeyValue } from "#proto";
import { isSame } from "./plan.js";

/** One key in the backups and in the cluster. At least one of them has it. */
export interface Pair {
  readonly old: KeyValue | undefined;
  readonly live: KeyValue | undefined;
}

/**
 * Joins two sequences of ascending keys without keeping them, because a prefix can be larger than the memory.
 * `live` is started only after the backups have been replayed, which can outlast a revision of the cluster.
 */
export async function* pairsOf(
  backedUp: AsyncGenerator<KeyValue, void>,
  live: AsyncIterable<KeyValue>,
): AsyncGenerator<Pair, void> {
  try {
    let next = await backedUp.next();
    for await (const kv of live) {
      for (; !next.done && compareBytes(next.value.key, kv.key) < 0; next = await backedUp.next())
        yield { old: next.value, live: undefined };
      const old = !next.done && compareBytes(next.value.key, kv.key) === 0 ? next.value : undefined;
      yield { old, live: kv };
      if (old !== undefined) next = await backedUp.next();
    }
    for (; !next.done; next = await backedUp.next()) yield { old: next.value, live: undefined };
  } finally {
    await backedUp.return();
  }
}

/**
 * Returns the key if it shows that the cluster never had the backups' state.
 * @param revision that of `old`
 * @param liveRevision that of `live`, which is `revision` or later
 */
export function contradiction(
  { old, live }: Pair,
  revision: number,
  liveRevision: number,
): KeyValue | undefined {
  if (live === undefined) return liveRevision > revision ? undefined : old;
  if (live.createRevision > revision) return undefined;
  if (old?.createRevision !== live.createRevision) return live;
  if (live.modRevision > revision) return live.version > old.version ? undefined : live;
  const isUnchanged = old.modRevision === live.modRevision && old.version === live.version;
  return isUnchanged && isSame(old, live) ? undefined : live;
}
