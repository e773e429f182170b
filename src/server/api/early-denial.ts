// Every member authorizes a write when it applies the entry, but some versions of etcd skip checks. They would
// make the changes that all other members deny, so this member then checks a request before it proposes it.
//
// - etcd before 3.5.30 and 3.6.11 omits parts of a transaction, such as nested transactions, and the lease and
//   `prev_kv` of a put. The cluster version does not show the patch release.
// - While an alarm is active, etcd 3.5 and older check no permissions. Puts and lease grants need no check,
//   because they are not proposed then.
// - They also forget a CORRUPT alarm when NOSPACE is raised or disarmed, so nothing that it rejects is proposed.

import { type Auth, type Identity, ROOT_OPERATIONS } from "#auth";
import {
  decodeDeleteRangeRequest,
  decodeTxnRequest,
  ErrCorrupt,
  type LogOperation,
  Operation,
  type RpcError,
} from "#proto";
import type { State } from "#state";

const { Compaction, DeleteRange, LeaseGrant, LeaseRevoke, Put, Txn } = Operation;
const REJECTED_IF_CORRUPT: ReadonlySet<number> = new Set(
  [Put, DeleteRange, Txn, Compaction, LeaseGrant, LeaseRevoke].map(({ field }) => field),
);

/** Returns the error for a request that must not be proposed, because only some members would reject it. */
export function earlyDenial(
  { alarms, auth, members }: Pick<State, "alarms" | "auth" | "members">,
  user: Identity,
  { field }: LogOperation,
  body: Uint8Array,
): RpcError | undefined {
  const skipsAll = (alarms.noSpace || alarms.corrupt) && members.mayBeBefore36;
  if (skipsAll && alarms.corrupt && REJECTED_IF_CORRUPT.has(field)) return ErrCorrupt;
  if (!auth.enabled) return undefined;
  return skipsAll || (field === Txn.field && members.mayBeBefore37)
    ? denial(auth, user, field, body)
    : undefined;
}

/** Returns the error with which the entry would be denied if it were applied now. */
function denial(auth: Auth, user: Identity, field: number, body: Uint8Array): RpcError | undefined {
  switch (field) {
    case DeleteRange.field:
      return auth.checkRequest(user, decodeDeleteRangeRequest(body));
    case Txn.field: {
      const request = decodeTxnRequest(body);
      return request && auth.checkRequest(user, request);
    }
    case LeaseRevoke.field:
      return auth.checkLease(user, LeaseRevoke.decode(body, 0, body.length).ID);
    default:
      return ROOT_OPERATIONS.has(field) ? auth.checkRoot(user) : undefined;
  }
}
