// The JSON gateway's routing table, from paths under /v3/ to gRPC methods. Every route is a POST whose body
// is the whole request message.

import type { DescMethod } from "@bufbuild/protobuf";
import { clientspb, electionpb, lockpb, rpcpb, timelinepb } from "#proto";

const { method: KV } = rpcpb.KV;
const { method: WATCH } = rpcpb.Watch;
const { method: LEASE } = rpcpb.Lease;
const { method: CLUSTER } = rpcpb.Cluster;
const { method: MAINTENANCE } = rpcpb.Maintenance;
const { method: AUTH } = rpcpb.Auth;
const { method: LOCK } = lockpb.Lock;
const { method: ELECTION } = electionpb.Election;

const ROUTES: Readonly<Record<string, DescMethod>> = {
  "kv/range": KV.range,
  "kv/put": KV.put,
  "kv/deleterange": KV.deleteRange,
  "kv/txn": KV.txn,
  "kv/compaction": KV.compact,
  watch: WATCH.watch,
  "lease/grant": LEASE.leaseGrant,
  "lease/revoke": LEASE.leaseRevoke,
  "lease/keepalive": LEASE.leaseKeepAlive,
  "lease/timetolive": LEASE.leaseTimeToLive,
  "lease/leases": LEASE.leaseLeases,
  "kv/lease/revoke": LEASE.leaseRevoke,
  "kv/lease/timetolive": LEASE.leaseTimeToLive,
  "kv/lease/leases": LEASE.leaseLeases,
  "cluster/member/add": CLUSTER.memberAdd,
  "cluster/member/remove": CLUSTER.memberRemove,
  "cluster/member/update": CLUSTER.memberUpdate,
  "cluster/member/list": CLUSTER.memberList,
  "cluster/member/promote": CLUSTER.memberPromote,
  "maintenance/alarm": MAINTENANCE.alarm,
  "maintenance/status": MAINTENANCE.status,
  "maintenance/defragment": MAINTENANCE.defragment,
  "maintenance/hash": MAINTENANCE.hash,
  "maintenance/hashkv": MAINTENANCE.hashKV,
  "maintenance/snapshot": MAINTENANCE.snapshot,
  "maintenance/transfer-leadership": MAINTENANCE.moveLeader,
  "maintenance/downgrade": MAINTENANCE.downgrade,
  "auth/enable": AUTH.authEnable,
  "auth/disable": AUTH.authDisable,
  "auth/status": AUTH.authStatus,
  "auth/authenticate": AUTH.authenticate,
  "auth/user/add": AUTH.userAdd,
  "auth/user/get": AUTH.userGet,
  "auth/user/list": AUTH.userList,
  "auth/user/delete": AUTH.userDelete,
  "auth/user/changepw": AUTH.userChangePassword,
  "auth/user/grant": AUTH.userGrantRole,
  "auth/user/revoke": AUTH.userRevokeRole,
  "auth/role/add": AUTH.roleAdd,
  "auth/role/get": AUTH.roleGet,
  "auth/role/list": AUTH.roleList,
  "auth/role/delete": AUTH.roleDelete,
  "auth/role/grant": AUTH.roleGrantPermission,
  "auth/role/revoke": AUTH.roleRevokePermission,
  "clients/top": clientspb.Clients.method.top,
  "clients/throttle": clientspb.Clients.method.throttle,
  "timeline/marks": timelinepb.Timeline.method.marks,
  "lock/lock": LOCK.lock,
  "lock/unlock": LOCK.unlock,
  "election/campaign": ELECTION.campaign,
  "election/proclaim": ELECTION.proclaim,
  "election/leader": ELECTION.leader,
  "election/observe": ELECTION.observe,
  "election/resign": ELECTION.resign,
};

export const GATEWAY_ROUTES: ReadonlyMap<string, DescMethod> = new Map(Object.entries(ROUTES));
