// What the matrix of permissions asks for: requests of every method in the server's table, and for keys every
// operation on every shape of range, by itself and in transactions nested up to four deep, in the branch that
// is executed and in the other.

import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { healthpb, reflectionpb, rpcpb } from "#proto";

/** One request. */
export interface Probe {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** Whether it changes keys or leases if it is permitted. */
  readonly writes: boolean;
}

/** [m, p) is what several users are granted. */
const RANGES: Readonly<Record<string, readonly [key: string, rangeEnd: string]>> = {
  "one key": ["m", ""],
  "one key outside": ["c", ""],
  "the granted range": ["m", "p"],
  "a part of it": ["m", "n"],
  "more than it": ["k", "o"],
  "from a key on": ["m", "\0"],
  everything: ["\0", "\0"],
};

type Operation = NonNullable<MessageInitShape<typeof rpcpb.RequestOpSchema>["request"]>;
interface Shape {
  readonly name: string;
  readonly writes: boolean;
  readonly operation: Operation;
}

const bytes = (text: string): Buffer => Buffer.from(text, "latin1");

function rangeShapes(): Shape[] {
  return Object.entries(RANGES).flatMap(([what, [first, end]]) => {
    const range = { key: bytes(first), rangeEnd: bytes(end) };
    const withPrev = { ...range, prevKv: true };
    return [
      { name: `range of ${what}`, writes: false, operation: { case: "requestRange", value: range } },
      { name: `delete of ${what}`, writes: true, operation: { case: "requestDeleteRange", value: range } },
      {
        name: `delete of ${what} with prev_kv`,
        writes: true,
        operation: { case: "requestDeleteRange", value: withPrev },
      },
    ];
  });
}

/** Lease 1 has a key in the granted range, lease 2 one outside, lease 9 does not exist. */
function putShapes(): Shape[] {
  const options = {
    "": {},
    "with prev_kv": { prevKv: true },
    "with a lease": { lease: 1n },
    "with another's lease": { lease: 2n },
    "with an unknown lease": { lease: 9n },
    "with ignore_value": { ignoreValue: true },
    "with ignore_lease": { ignoreLease: true },
  };
  return ["m", "c"].flatMap((key) =>
    Object.entries(options).map(([how, fields]) => ({
      name: `put of ${key} ${how}`.trim(),
      writes: true,
      operation: { case: "requestPut", value: { key: bytes(key), ...fields } },
    })),
  );
}

const SHAPES: readonly Shape[] = [...rangeShapes(), ...putShapes()];
const DEPTH_MAX = 4;

function encode<Desc extends DescMessage>(schema: Desc, message: MessageInitShape<Desc>): Uint8Array {
  return toBinary(schema, create(schema, message));
}

function probe<Desc extends DescMessage>(
  schema: Desc,
  message: MessageInitShape<Desc>,
  name = "",
  writes = false,
): Probe {
  return { name, bytes: encode(schema, message), writes };
}

/** The shapes that are requests of their own. */
function direct<Desc extends DescMessage>(schema: Desc, kind: Operation["case"]): Probe[] {
  return SHAPES.filter(({ operation }) => operation.case === kind).map(({ name, writes, operation }) =>
    probe(schema, operation.value as MessageInitShape<Desc>, name, writes),
  );
}

type Txn = MessageInitShape<typeof rpcpb.TxnRequestSchema>;

/** A transaction so many levels above `inner`. */
function nest(inner: Txn, levels: number): Txn {
  let txn = inner;
  for (let i = 0; i < levels; i++)
    txn = { success: [{ request: { case: "requestTxn", value: txn } }] } as Txn;
  return txn;
}

function transactions(): Probe[] {
  const probes: Probe[] = [probe(rpcpb.TxnRequestSchema, {}, "empty")];
  for (let depth = 1; depth <= DEPTH_MAX; depth++) {
    const add = (txn: Txn, name: string, writes: boolean) =>
      probes.push(probe(rpcpb.TxnRequestSchema, nest(txn, depth - 1), `${name} at depth ${depth}`, writes));
    for (const { name, writes, operation } of SHAPES) {
      add({ success: [{ request: operation }] } as Txn, `${name}, executed`, writes);
      add({ failure: [{ request: operation }] } as Txn, `${name}, not executed`, false);
    }
    for (const [what, [first, end]] of Object.entries(RANGES)) {
      add({ compare: [{ key: bytes(first), rangeEnd: bytes(end) }] } as Txn, `comparison of ${what}`, false);
    }
  }
  return probes;
}

function watches(): Probe[] {
  return Object.entries(RANGES).map(([what, [first, end]]) => {
    const value = { key: bytes(first), rangeEnd: bytes(end) };
    return probe(rpcpb.WatchRequestSchema, { requestUnion: { case: "createRequest", value } }, what);
  });
}

const LEASES = [1n, 2n, 9n];
/** Requests about one lease name it in `ID`. */
const leases = (schema: DescMessage, fields: object, writes = false): Probe[] =>
  LEASES.map((ID) => probe(schema, { ID, ...fields }, `lease ${ID}`, writes));

const NO_PEER = ["http://127.0.0.1:1"];
const EXACT = "exact";

/**
 * By method, as in "KV/Range". What root may do has no effect here: it concerns things that do not exist, or
 * exist already. Left out is AuthDisable of root, which would end the comparison.
 */
export const REQUESTS: Readonly<Record<string, readonly Probe[]>> = {
  "KV/Range": direct(rpcpb.RangeRequestSchema, "requestRange"),
  "KV/RangeStream": direct(rpcpb.RangeRequestSchema, "requestRange"),
  "KV/Put": direct(rpcpb.PutRequestSchema, "requestPut"),
  "KV/DeleteRange": direct(rpcpb.DeleteRangeRequestSchema, "requestDeleteRange"),
  "KV/Txn": transactions(),
  "KV/Compact": [probe(rpcpb.CompactionRequestSchema, { revision: 1n })],
  "Watch/Watch": watches(),
  "Lease/LeaseGrant": [probe(rpcpb.LeaseGrantRequestSchema, { ID: 1n, TTL: 9000n })],
  "Lease/LeaseRevoke": leases(rpcpb.LeaseRevokeRequestSchema, {}, true),
  "Lease/LeaseKeepAlive": leases(rpcpb.LeaseKeepAliveRequestSchema, {}),
  "Lease/LeaseTimeToLive": [
    ...leases(rpcpb.LeaseTimeToLiveRequestSchema, {}),
    ...leases(rpcpb.LeaseTimeToLiveRequestSchema, { keys: true }),
  ],
  "Lease/LeaseLeases": [probe(rpcpb.LeaseLeasesRequestSchema, {})],
  "Maintenance/Alarm": [
    probe(rpcpb.AlarmRequestSchema, { action: 0 }, "get"),
    probe(rpcpb.AlarmRequestSchema, { action: 2, alarm: 1 }, "deactivate"),
  ],
  "Maintenance/Status": [probe(rpcpb.StatusRequestSchema, {})],
  "Maintenance/Defragment": [probe(rpcpb.DefragmentRequestSchema, {})],
  "Maintenance/Hash": [probe(rpcpb.HashRequestSchema, {})],
  "Maintenance/HashKV": [probe(rpcpb.HashKVRequestSchema, {})],
  "Maintenance/Snapshot": [probe(rpcpb.SnapshotRequestSchema, {})],
  "Maintenance/MoveLeader": [probe(rpcpb.MoveLeaderRequestSchema, { targetID: 1n })],
  "Maintenance/Downgrade": [probe(rpcpb.DowngradeRequestSchema, { action: 0, version: "9.9.0" })],
  "Cluster/MemberList": [probe(rpcpb.MemberListRequestSchema, {})],
  "Cluster/MemberAdd": [probe(rpcpb.MemberAddRequestSchema, { peerURLs: NO_PEER, isLearner: true })],
  "Cluster/MemberRemove": [probe(rpcpb.MemberRemoveRequestSchema, { ID: 1n })],
  "Cluster/MemberUpdate": [probe(rpcpb.MemberUpdateRequestSchema, { ID: 1n, peerURLs: NO_PEER })],
  "Cluster/MemberPromote": [probe(rpcpb.MemberPromoteRequestSchema, { ID: 1n })],
  "Auth/AuthStatus": [probe(rpcpb.AuthStatusRequestSchema, {})],
  "Auth/Authenticate": [probe(rpcpb.AuthenticateRequestSchema, { name: EXACT, password: "wrong" })],
  "Auth/AuthEnable": [probe(rpcpb.AuthEnableRequestSchema, {})],
  "Auth/AuthDisable": [probe(rpcpb.AuthDisableRequestSchema, {})],
  "Auth/UserAdd": [probe(rpcpb.AuthUserAddRequestSchema, { name: EXACT, password: "x" })],
  "Auth/UserGet": [EXACT, "reader"].map((name) => probe(rpcpb.AuthUserGetRequestSchema, { name }, name)),
  "Auth/UserList": [probe(rpcpb.AuthUserListRequestSchema, {})],
  "Auth/UserDelete": [probe(rpcpb.AuthUserDeleteRequestSchema, { name: "root" })],
  "Auth/UserChangePassword": [
    probe(rpcpb.AuthUserChangePasswordRequestSchema, { name: "nobody", password: "x" }),
  ],
  "Auth/UserGrantRole": [probe(rpcpb.AuthUserGrantRoleRequestSchema, { user: EXACT, role: "nothing" })],
  "Auth/UserRevokeRole": [probe(rpcpb.AuthUserRevokeRoleRequestSchema, { name: EXACT, role: "reader" })],
  "Auth/RoleAdd": [probe(rpcpb.AuthRoleAddRequestSchema, { name: EXACT })],
  "Auth/RoleGet": [EXACT, "reader"].map((role) => probe(rpcpb.AuthRoleGetRequestSchema, { role }, role)),
  "Auth/RoleList": [probe(rpcpb.AuthRoleListRequestSchema, {})],
  "Auth/RoleDelete": [probe(rpcpb.AuthRoleDeleteRequestSchema, { role: "root" })],
  "Auth/RoleGrantPermission": [probe(rpcpb.AuthRoleGrantPermissionRequestSchema, { name: EXACT })],
  "Auth/RoleRevokePermission": [
    probe(rpcpb.AuthRoleRevokePermissionRequestSchema, { role: EXACT, key: bytes("y") }),
  ],
  "Health/Check": [probe(healthpb.HealthCheckRequestSchema, {})],
  "Health/List": [probe(healthpb.HealthListRequestSchema, {})],
  "Health/Watch": [probe(healthpb.HealthCheckRequestSchema, {})],
  "ServerReflection/ServerReflectionInfo": [
    probe(reflectionpb.ServerReflectionRequestSchema, {
      messageRequest: { case: "listServices", value: "" },
    }),
  ],
};
