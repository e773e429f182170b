// The table of all gRPC methods that a server offers, with each one's access rule and handler. The RPC server
// registers these rows, and the JSON gateway and the simulator look up handlers here by name.
//
// A method can only be called through the handler of its row, so no call bypasses admission.ts.

import type { DescMessage } from "@bufbuild/protobuf";
import { EMPTY_BYTES } from "#base";
import { type LogOperation, Operation } from "#proto";
import type { CallObserver, RpcServer } from "#rpc";
import { auditRuleOf } from "../audit/rules.js";
import { subjectKindOf } from "../clients/subject.js";
import type { Need } from "../leader-lag.js";
import type { Access, BoundMethod, MethodRule } from "./admission.js";
import type { SharingCall, UnaryCall, Unauthorized } from "./call.js";
import { reflect } from "./reflection.js";
import type { Services } from "./services.js";

export type UnaryMethod = (call: UnaryCall, message: Uint8Array) => void;
/** One request, a stream of responses. */
export type ServerStreamMethod = (call: SharingCall, message: Uint8Array) => CallObserver | undefined;
/** A bidirectional stream. The returned observer receives the client's messages. */
export type BidiMethod = (call: SharingCall) => CallObserver | undefined;

interface Row<Kind extends MethodRule["kind"], Method> extends MethodRule {
  readonly service: string;
  readonly kind: Kind;
  readonly handler: (services: Services) => Method;
}

export type MethodRow =
  Row<"unary", UnaryMethod> | Row<"serverStream", ServerStreamMethod> | Row<"bidi", BidiMethod>;

type Traits = Pick<MethodRule, "onLearners" | "grows" | "isLogin">;

const VOTERS: Traits = { onLearners: false, grows: false, isLogin: false };
const LOCAL: Traits = { ...VOTERS, onLearners: true };
const GROWTH: Traits = { ...VOTERS, grows: true };
const LOGIN: Traits = { ...VOTERS, isLogin: true };

const KV = "etcdserverpb.KV";
const CLUSTER = "etcdserverpb.Cluster";
const LEASE = "etcdserverpb.Lease";
const MAINTENANCE = "etcdserverpb.Maintenance";
const AUTH = "etcdserverpb.Auth";
const HEALTH = "grpc.health.v1.Health";
/** etcd does not have this service. */
const CLIENTS = "etcdtspb.Clients";

/** The services and methods whose calls are urgent, besides logins: see `MeteredMethod.isUrgent`. */
const URGENT = new Set([MAINTENANCE, CLUSTER, HEALTH, CLIENTS, "LeaseKeepAlive"]);

/** The memory of a login that waits for its password check. */
const LOGIN_BYTES = 4096;

/** The methods that report the whole local state without a linearizable read. */
const REPORTS = new Set(["Snapshot", "Hash", "HashKV", "LeaseLeases"]);

function needOf(name: string, access: Access): Need {
  if (REPORTS.has(name)) return "everything";
  // A lease could expire while its renewal waits.
  return access === "open" || name === "LeaseKeepAlive" ? "nothing" : "permissions";
}

/** The type of call that the handler of a method with this access rule receives. */
type CallFor<A extends Access, Call> = A extends "request" ? Unauthorized<Call> : Call;

/** Returns a factory for rows of one kind, whose handlers run Admission first. */
function rowsOf<Call, Result>(kind: MethodRow["kind"]) {
  return <A extends Access>(
    service: string,
    name: string,
    access: A,
    traits: Traits,
    methodOf: (services: Services) => (call: CallFor<A, Call>, message: Uint8Array) => Result,
  ): MethodRow => {
    const handler = (services: Services) => {
      const { admission } = services;
      const method = { handle: methodOf(services), ...row } as unknown as BoundMethod;
      // A unary call returns no observer. A response that is sent in chunks sets its own.
      return kind === "unary"
        ? (call: Unauthorized<Call>, message: Uint8Array) => void admission.enter(method, call, message)
        : (call: Unauthorized<Call>, message = EMPTY_BYTES) => admission.enter(method, call, message);
    };
    const row = {
      service,
      name,
      kind,
      access,
      ...traits,
      isUrgent: traits.isLogin || URGENT.has(service) || URGENT.has(name),
      needs: needOf(name, access),
      subject: subjectKindOf(name),
      audit: auditRuleOf(service, name),
      handler,
    } as MethodRow;
    return row;
  };
}

const unary = rowsOf<UnaryCall, void>("unary");
const serverStream = rowsOf<SharingCall, CallObserver | undefined>("serverStream");
const bidi = rowsOf<SharingCall, CallObserver | undefined>("bidi");

export const METHODS: readonly MethodRow[] = [
  unary(KV, "Range", "request", LOCAL, (s) => s.kv.range),
  serverStream(KV, "RangeStream", "request", VOTERS, (s) => (call, m) => s.kv.rangeStream(call, m)),
  unary(KV, "Put", "request", GROWTH, (s) => s.kv.put),
  unary(KV, "DeleteRange", "request", VOTERS, (s) => (call, m) => s.kv.deleteRange(call, m)),
  unary(KV, "Txn", "request", GROWTH, (s) => (call, m) => s.kv.txn(call, m)),
  unary(KV, "Compact", "root", VOTERS, (s) => (call, m) => s.kv.compact(call, m)),
  unary(LEASE, "LeaseGrant", "user", GROWTH, (s) => (call, m) => s.lease.grant(call, m)),
  unary(LEASE, "LeaseRevoke", "request", VOTERS, (s) => (call, m) => s.lease.revoke(call, m)),
  bidi(LEASE, "LeaseKeepAlive", "request", VOTERS, (s) => (call) => s.lease.keepAlive(call)),
  unary(LEASE, "LeaseTimeToLive", "request", VOTERS, (s) => (call, m) => s.lease.timeToLive(call, m)),
  unary(LEASE, "LeaseLeases", "request", VOTERS, (s) => (call, m) => s.lease.list(call, m)),
  unary(MAINTENANCE, "Alarm", "request", VOTERS, (s) => (call, m) => s.maintenance.alarm(call, m)),
  unary(MAINTENANCE, "Status", "user", LOCAL, (s) => (call, m) => s.maintenance.status(call, m)),
  unary(MAINTENANCE, "Defragment", "root", VOTERS, (s) => (call, m) => s.maintenance.defragment(call, m)),
  unary(MAINTENANCE, "Hash", "root", VOTERS, (s) => (call, m) => s.maintenance.hash(call, m)),
  unary(MAINTENANCE, "HashKV", "root", VOTERS, (s) => (call, m) => s.maintenance.hashKv(call, m)),
  serverStream(MAINTENANCE, "Snapshot", "root", LOCAL, (s) => (call, m) => s.maintenance.snapshot(call, m)),
  unary(MAINTENANCE, "MoveLeader", "root", VOTERS, (s) => (call, m) => s.maintenance.moveLeader(call, m)),
  unary(MAINTENANCE, "Downgrade", "root", VOTERS, (s) => (call, m) => s.maintenance.downgrade(call, m)),
  bidi("etcdserverpb.Watch", "Watch", "request", VOTERS, (s) => (call) => s.watch.open(call)),
  unary(CLUSTER, "MemberList", "user", VOTERS, (s) => (call, m) => s.cluster.memberList(call, m)),
  unary(CLUSTER, "MemberAdd", "root", VOTERS, (s) => (call, m) => s.cluster.memberAdd(call, m)),
  unary(CLUSTER, "MemberRemove", "root", VOTERS, (s) => (call, m) => s.cluster.memberRemove(call, m)),
  unary(CLUSTER, "MemberUpdate", "root", VOTERS, (s) => (call, m) => s.cluster.memberUpdate(call, m)),
  unary(CLUSTER, "MemberPromote", "root", VOTERS, (s) => (call, m) => s.cluster.memberPromote(call, m)),
  unary(AUTH, "AuthStatus", "open", VOTERS, (s) => (call, m) => s.auth.apply(call, m, Operation.AuthStatus)),
  unary(AUTH, "Authenticate", "open", LOGIN, (s) => (call, m) => s.auth.authenticate(call, m)),
  authEntry("AuthEnable", Operation.AuthEnable),
  authEntry("AuthDisable", Operation.AuthDisable),
  unary(AUTH, "UserAdd", "request", VOTERS, (s) => (call, m) => s.auth.userAdd(call, m)),
  authEntry("UserGet", Operation.AuthUserGet),
  authEntry("UserList", Operation.AuthUserList),
  authEntry("UserDelete", Operation.AuthUserDelete),
  unary(
    AUTH,
    "UserChangePassword",
    "request",
    VOTERS,
    (s) => (call, m) => s.auth.userChangePassword(call, m),
  ),
  authEntry("UserGrantRole", Operation.AuthUserGrantRole),
  authEntry("UserRevokeRole", Operation.AuthUserRevokeRole),
  unary(AUTH, "RoleAdd", "request", VOTERS, (s) => (call, m) => s.auth.roleAdd(call, m)),
  authEntry("RoleGet", Operation.AuthRoleGet),
  authEntry("RoleList", Operation.AuthRoleList),
  authEntry("RoleDelete", Operation.AuthRoleDelete),
  authEntry("RoleGrantPermission", Operation.AuthRoleGrantPermission),
  authEntry("RoleRevokePermission", Operation.AuthRoleRevokePermission),
  unary(CLIENTS, "Top", "user", LOCAL, (s) => (call, m) => s.clientsService.top(call, m)),
  unary(CLIENTS, "Throttle", "root", VOTERS, (s) => (call, m) => s.clientsService.throttle(call, m)),
  unary("etcdtspb.Timeline", "Marks", "user", VOTERS, (s) => (call, m) => s.timeline.marks(call, m)),
  unary(HEALTH, "Check", "open", VOTERS, (s) => (call, m) => s.health.check(call, m)),
  unary(HEALTH, "List", "open", VOTERS, (s) => (call, m) => s.health.list(call, m)),
  serverStream(HEALTH, "Watch", "open", VOTERS, (s) => (call, m) => s.health.watch(call, m)),
  bidi("grpc.reflection.v1.ServerReflection", "ServerReflectionInfo", "open", VOTERS, reflectLater),
  bidi("grpc.reflection.v1alpha.ServerReflection", "ServerReflectionInfo", "open", VOTERS, reflectLater),
];

/**
 * Defers the reference to `reflect` until the first call. Its module loads the schemas of all services, which
 * startup does not need.
 */
function reflectLater() {
  return (call: SharingCall): CallObserver => reflect(call);
}

/** Registers every method of the table with `server`. */
export function registerMethods(server: RpcServer, services: Services): void {
  server.admits = (connection) => services.clients.accept(connection);
  for (const { service, name, kind, isLogin, isUrgent, handler } of METHODS) {
    // Logins can wait for minutes, and must not take the slots of a connection that a proxy's users share.
    const method = server.register(service, name, kind, handler(services), isLogin);
    method.isUrgent = isUrgent;
    if (isLogin) method.waitingBytes = LOGIN_BYTES;
  }
}

/** "/service/name", as in the :path of a call. */
export function pathOf({ service, name }: Pick<MethodRow, "service" | "name">): string {
  return `/${service}/${name}`;
}

/** Creates the row of an Auth method. Its permissions are checked when its log entry is applied. */
function authEntry<Desc extends DescMessage>(name: string, operation: LogOperation<Desc>): MethodRow {
  return unary(AUTH, name, "request", VOTERS, (s) => (call, m) => s.auth.apply(call, m, operation));
}
