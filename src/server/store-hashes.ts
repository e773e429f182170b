// Computes HashKV for clients, for other members and for the corruption check. Each hash reads all keys, so
// it is computed in slices between other requests, and the clients take turns.

import type { Clock } from "#base";
import { type Account, Lane, OWN_ACCOUNT } from "#fairness";
import type { RevisionHash, Store } from "#mvcc";
import { ErrStopped, type Outcome } from "#proto";
import { HASH_SLICE_RECORDS } from "./limits.js";

/**
 * @param revision 0 for the current revision
 * @param call the computation is abandoned once this is cancelled
 */
export type HashKvOf = (
  revision: number,
  call?: { readonly cancelled: boolean },
  account?: Account,
) => Promise<Outcome<RevisionHash>>;

export function hasherOf(store: Store, clock: Clock): HashKvOf {
  const lane = new Lane(clock, HASH_SLICE_RECORDS);
  return (revision, call, account = OWN_ACCOUNT) =>
    new Promise((resolve) => {
      const reader = store.hashKv(revision);
      const step = (records: number): boolean => {
        if (call?.cancelled !== true && !reader.step(records)) return true;
        reader.close();
        const { error = ErrStopped, result } = reader;
        resolve(result === undefined ? { ok: false, error } : { ok: true, value: result });
        return false;
      };
      lane.add({ account, step });
    });
}
