// Applies the log entries of the Auth service: decodes each request, checks that the caller may make it,
// executes it on the users and roles, and encodes the response. Read-only methods go through the log too,
// which makes them linearizable.

import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import { EMPTY_BYTES, Secret, utf8, type WireWriter } from "#base";
import {
  ErrRoleNotFound,
  ErrUserNotFound,
  type internalpb,
  type LogOperation,
  Operation,
  type RpcError,
} from "#proto";
import type { Auth, LoggedPassword } from "./auth.js";
import { type Identity, ROOT } from "./identity.js";
import { encodePermission, PermissionType, permissionOf } from "./record.js";

export interface AuthEntry {
  /** The encoded request is `data[start, end)`. */
  readonly data: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** The caller, from the entry's header, or ANONYMOUS if the header has none. */
  readonly identity: Identity;
  readonly index: number;
  /** The time on a monotonic clock. Only token expiry depends on it. */
  readonly nowMs: number;
  /** Receives the response's fields after its header. Undefined if no client is waiting on this member. */
  readonly out: WireWriter | undefined;
}

/** Applies one entry. If it returns an error, it returns the same one on every member. */
export type AuthOperation = (auth: Auth, entry: AuthEntry) => RpcError | undefined;

type Effect<Desc extends DescMessage> = (
  auth: Auth,
  request: MessageShape<Desc>,
  entry: AuthEntry,
) => RpcError | undefined;

/** The operations that require the root role, by their protobuf field number. */
export const ROOT_OPERATIONS: ReadonlyMap<number, AuthOperation> = new Map([
  forRoot(Operation.AuthEnable, (auth) => auth.enable()),
  forRoot(Operation.AuthDisable, (auth) => auth.disable()),
  forRoot(Operation.AuthUserAdd, (auth, request) =>
    auth.addUser(request.name, passwordOf(request), request.options?.noPassword === true),
  ),
  forRoot(Operation.AuthUserDelete, (auth, { name }) => auth.deleteUser(name)),
  forRoot(Operation.AuthUserChangePassword, (auth, request) =>
    auth.changePassword(request.name, passwordOf(request)),
  ),
  forRoot(Operation.AuthUserGrantRole, (auth, { user, role }) => auth.grantRole(user, role)),
  forRoot(Operation.AuthUserRevokeRole, (auth, { name, role }) => auth.revokeRole(name, role)),
  forRoot(Operation.AuthUserList, (auth, _, { out }) => writeNames(auth.users.names(), out)),
  forRoot(Operation.AuthRoleList, (auth, _, { out }) => writeNames(auth.roles.names(), out)),
  forRoot(Operation.AuthRoleAdd, (auth, { name }) => auth.addRole(name)),
  forRoot(Operation.AuthRoleDelete, (auth, { role }) => auth.deleteRole(role)),
  forRoot(Operation.AuthRoleGrantPermission, (auth, { name, perm }) =>
    auth.grantPermission(name, perm && permissionOf(perm)),
  ),
  forRoot(Operation.AuthRoleRevokePermission, (auth, { role, key, rangeEnd }) =>
    auth.revokePermission(role, key, rangeEnd),
  ),
]);

export const AUTH_OPERATIONS: ReadonlyMap<number, AuthOperation> = new Map([
  forEveryone(Operation.Authenticate, login),
  forEveryone(Operation.AuthStatus, (auth, _, { out }) => writeStatus(auth, out)),
  forEveryone(Operation.AuthUserGet, (auth, { name }, entry) => getUser(auth, name, entry)),
  forEveryone(Operation.AuthRoleGet, (auth, { role }, entry) => getRole(auth, role, entry)),
  ...ROOT_OPERATIONS,
]);

/** Declares an operation that does not require root. The effect does its own authorization. */
function forEveryone<Desc extends DescMessage>(
  operation: LogOperation<Desc>,
  effect: Effect<Desc>,
): [number, AuthOperation] {
  return [
    operation.field,
    (auth, entry) => effect(auth, operation.decode(entry.data, entry.start, entry.end), entry),
  ];
}

function forRoot<Desc extends DescMessage>(
  operation: LogOperation<Desc>,
  effect: Effect<Desc>,
): [number, AuthOperation] {
  return forEveryone(
    operation,
    (auth, request, entry) => auth.checkRoot(entry.identity) ?? effect(auth, request, entry),
  );
}

function passwordOf(request: { readonly hashedPassword: string; readonly password: string }): LoggedPassword {
  return { hashed: request.hashedPassword, plain: new Secret(request.password) };
}

function login(
  auth: Auth,
  { name, simpleToken }: internalpb.InternalAuthenticateRequest,
  { index, nowMs, out }: AuthEntry,
): RpcError | undefined {
  const isAsked = out !== undefined;
  const token = auth.login(
    { user: name, revision: auth.revision, prefix: simpleToken, index, isAsked },
    nowMs,
  );
  if (typeof token !== "string") return token;
  out?.bytesField(0x12, utf8(token));
  return undefined;
}

function writeStatus(auth: Auth, out: WireWriter | undefined): undefined {
  out?.boolField(0x10, auth.enabled);
  out?.field(0x18, auth.revision);
}

/** Root may get any user. Other users may get only themselves. */
function getUser(auth: Auth, name: string, { identity, out }: AuthEntry): RpcError | undefined {
  const rejection = auth.checkRoot(identity);
  if (rejection !== undefined && name !== identity.user) return rejection;
  const user = auth.users.get(name);
  return user === undefined ? ErrUserNotFound : writeNames(user.roles, out);
}

/** Root may get any role. Other users may get only their own roles. */
function getRole(auth: Auth, name: string, { identity, out }: AuthEntry): RpcError | undefined {
  const rejection = auth.checkRoot(identity);
  if (rejection !== undefined && !auth.users.get(identity.user)?.roles.includes(name)) return rejection;
  const role = auth.roles.get(name);
  if (role === undefined) return ErrRoleNotFound;
  for (const permission of name === ROOT ? [EVERYTHING] : role.permissions)
    out?.bytesField(0x12, encodePermission(permission));
  return undefined;
}

/** The permission that is reported for the root role, regardless of what was granted to it. */
const EVERYTHING = { type: PermissionType.ReadWrite, key: EMPTY_BYTES, rangeEnd: Uint8Array.of(0) };

/** Writes the names as repeated field 2, which is `users` or `roles` in the response. */
function writeNames(names: readonly string[], out: WireWriter | undefined): undefined {
  for (const name of names) {
    out?.byte(0x12);
    out?.string(name);
  }
}
