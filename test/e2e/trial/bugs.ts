// Mistakes in the state machine that a trial must find, as patches of the compiled code.

import type { Patch } from "../../../src/sim/bugs/bug.js";

export interface StateBug extends Patch {
  readonly name: string;
  /** The subjects under which the difference may be reported. */
  readonly subjects: readonly string[];
  /** The kinds of entry that the report may blame. */
  readonly kinds: readonly string[];
  /** What the description must show. It is given where the blamed entry may be a later one than the cause. */
  readonly shows?: RegExp;
}

const WRITES = { subjects: ["writes"], kinds: ["Put", "Txn", "DeleteRange", "LeaseRevoke"] };

export const BUGS: readonly StateBug[] = [
  {
    name: "ignore_lease detaches the lease",
    file: "mvcc/write-txn.js",
    find: "req.ignoreLease ? oldLease : req.lease",
    replace: "req.lease",
    ...WRITES,
    kinds: ["Put"],
  },
  {
    name: "ignore_value empties the value",
    file: "mvcc/write-txn.js",
    find: "value = valueOfRecord(previous)",
    replace: "value = req.value",
    ...WRITES,
    kinds: ["Put"],
  },
  {
    name: "a key stays attached to its former lease",
    file: "mvcc/write-txn.js",
    find: "this.leases.detach(oldLease, req.key)",
    replace: "void 0",
    ...WRITES,
    kinds: ["LeaseRevoke"],
  },
  {
    name: "a range delete spares its last key",
    file: "mvcc/write-txn.js",
    find: "this.delete(refs[i])",
    replace: "i > 0 && i === refs.length - 1 || this.delete(refs[i])",
    ...WRITES,
    kinds: ["DeleteRange"],
  },
  {
    name: "the comparison 'greater' includes equality",
    file: "mvcc/txn.js",
    find: "case CompareResult.Greater:",
    replace: "case CompareResult.Greater: return order >= 0; case -1:",
    ...WRITES,
    kinds: ["Txn"],
  },
  {
    name: "a revoked lease keeps its keys",
    file: "state/apply.js",
    find: "store.deleteKeys(lease.eachKey())",
    replace: "store.deleteKeys([])",
    ...WRITES,
    kinds: ["LeaseRevoke"],
  },
  {
    name: "a lease is granted for a second too long",
    file: "lease/lessor.js",
    find: "Math.max(ttl, this.options.ttlMin)",
    replace: "ttl + 1",
    subjects: ["leases"],
    kinds: ["LeaseGrant", "LeaseRevoke"],
    shows: /in etcd, and .*granted for \d+ s/,
  },
  {
    name: "a compaction stops one revision early",
    file: "state/apply.js",
    find: "store.compact(clamp(request.revision))",
    replace: "store.compact(clamp(request.revision) - 1)",
    subjects: ["hash"],
    kinds: ["Compaction"],
  },
  {
    name: "a granted permission always allows writing",
    file: "auth/auth.js",
    find: "withPermission(role.permissions, permission)",
    replace: "withPermission(role.permissions, { ...permission, type: 2 })",
    subjects: ["users"],
    kinds: ["AuthRoleGrantPermission", "AuthRoleRevokePermission", "AuthRoleAdd", "AuthRoleDelete"],
    shows: /in etcd, and .*readwrite/,
  },
  {
    name: "a removed member stays listed",
    file: "cluster/membership.js",
    find: "this.members.delete(id)",
    replace: "void 0",
    subjects: ["members"],
    kinds: ["ConfChange"],
  },
];
