// While a NOSPACE alarm is active, members of etcd 3.5 and older apply entries without checking permissions. They
// would make the deletions and the changes of users that every other member denies. In that state, this member
// therefore checks a request before it proposes it. Puts and lease grants need no check, because the alarm
// rejects them everywhere.

import { type Auth, type Identity, ROOT_OPERATIONS } from "#auth";
import {
  decodeDeleteRangeRequest,
  decodeTxnRequest,
  type LogOperation,
  Operation,
  type RpcError,
} from "#proto";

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
