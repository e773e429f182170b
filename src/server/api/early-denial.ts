// Every member authorizes a write when it applies the entry, but some versions of etcd skip checks. They would
// make the changes that all other members deny, so this member then checks a request before it proposes it.
//
// - etcd before 3.5.30 and 3.6.11 omits parts of a transaction, such as nested transactions, and the lease and
//   `prev_kv` of a put. The cluster version does not show the patch release.
// - While a NOSPACE alarm is active, etcd 3.5 and older check nothing. Puts and lease grants need no check,
//   because the alarm rejects them everywhere.

import { type Auth, type Identity, ROOT_OPERATIONS } from "#auth";
import {
  decodeDeleteRangeRequest,
  decodeTxnRequest,
  type LogOperation,
  Operation,
  type RpcError,
} from "#proto";
import type { State } from "#state";

/** Whether some member may apply an entry of this kind without all permission checks. */
export function mayBeUnchecked(
  { alarms, members }: Pick<State, "alarms" | "members">,
  { field }: LogOperation,
): boolean {
  return (
    (field === Operation.Txn.field && members.mayBeBefore37) || (alarms.noSpace && members.mayBeBefore36)
  );
}

/** Returns the error with which the entry would be denied if it were applied now. */
export function earlyDenial(
  auth: Auth,
  user: Identity,
  { field }: LogOperation,
  body: Uint8Array,
): RpcError | undefined {
  switch (field) {
    case Operation.DeleteRange.field:
      return auth.checkRequest(user, decodeDeleteRangeRequest(body));
    case Operation.Txn.field: {
      const request = decodeTxnRequest(body);
      return request && auth.checkRequest(user, request);
    }
    case Operation.LeaseRevoke.field:
      return auth.checkLease(user, Operation.LeaseRevoke.decode(body, 0, body.length).ID);
    default:
      return ROOT_OPERATIONS.has(field) ? auth.checkRoot(user) : undefined;
  }
}
