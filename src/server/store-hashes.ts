// Computes HashKV for clients, for other members and for the corruption check. Each hash reads all keys, so
// they are computed one at a time, in slices between other requests.

import { type Clock, WorkQueue } from "#base";
import { Lane } from "#fairness";
import type { RevisionHash, Store } from "#mvcc";
import { ErrStopped, type Outcome } from "#proto";
import { HASH_SLICE_RECORDS } from "./limits.js";

/**
 * @param revision 0 for the current revision
 * @param asker the computation is abandoned once this is cancelled
 */
export type HashKvOf = (
  revision: number,
  asker?: { readonly cancelled: boolean },
) => Promise<Outcome<RevisionHash>>;

export function hasherOf(store: Store, clock: Clock): HashKvOf {
  const lane = new Lane(clock, HASH_SLICE_RECORDS);
  const hashes = new WorkQueue();
  return (revision, asker) => {
    const reader = store.hashKv(revision);
    return hashes.run(
      () =>
        new Promise((resolve) => {
          const step = (records: number): boolean => {
            if (asker?.cancelled !== true && !reader.step(records)) return true;
            reader.close();
            const { error = ErrStopped, result } = reader;
            resolve(result === undefined ? { ok: false, error } : { ok: true, value: result });
            return false;
          };
          lane.add({ step });
        }),
    );
  };
}
