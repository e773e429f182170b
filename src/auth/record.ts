// The types of users and roles, and their storage format. It is the same as etcd's, so that either
// implementation can read the other's database:
//
//   bucket     key           value
//   auth       authEnabled   00 or 01
//   auth       authRevision  8 bytes, big-endian
//   authUsers  user name     authpb.User { 1 name, 2 password (bcrypt hash), 3 roles,
//                                          4 options { 1 no_password } }
//   authRoles  role name     authpb.Role { 1 name, 2 keyPermission { 1 permType, 2 key, 3 range_end } }

import { fromBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { compareBytes, copyBytes, type KeyRange, Secret, utf8, utf8Text } from "#base";
import { authpb, messageBytes, withValidStrings } from "#proto";

export const PermissionType = { Read: 0, Write: 1, ReadWrite: 2 } as const;

export interface Permission extends KeyRange {
  /** A `PermissionType`. Any other number, as a newer client might send, permits nothing. */
  readonly type: number;
}

export interface User {
  readonly name: string;
  /** The bcrypt hash, or empty for a user without a password. */
  readonly passwordHash: Secret;
  /** Sorted by `compareNames`. */
  readonly roles: readonly string[];
  /**
   * If true, the user can authenticate only with a client certificate. Undefined in records that predate this
   * option.
   */
  readonly noPassword: boolean | undefined;
}

export interface Role {
  readonly name: string;
  /** Sorted by key. */
  readonly permissions: readonly Permission[];
}

/** Compares names by their UTF-8 bytes, as Go does. JavaScript's UTF-16 string order differs from that. */
export function compareNames(a: string, b: string): number {
  return compareBytes(utf8(a), utf8(b));
}

export function encodeUser({ name, passwordHash, roles, noPassword }: User): Uint8Array {
  return messageBytes(authpb.UserSchema, {
    name: utf8(name),
    password: Buffer.from(passwordHash.reveal(), "latin1"),
    roles: [...roles],
    options: noPassword === undefined ? undefined : { noPassword },
  });
}

export function decodeUser(record: Uint8Array): User {
  const { name, password, roles, options } = fromBinary(
    authpb.UserSchema,
    withValidStrings(authpb.UserSchema, record),
  );
  const passwordHash = new Secret(Buffer.from(password).toString("latin1"));
  return { name: utf8Text(name), passwordHash, roles, noPassword: options?.noPassword };
}

export function encodeRole({ name, permissions }: Role): Uint8Array {
  return messageBytes(authpb.RoleSchema, { name: utf8(name), keyPermission: permissions.map(fieldsOf) });
}

export function decodeRole(record: Uint8Array): Role {
  const { name, keyPermission } = fromBinary(authpb.RoleSchema, record);
  return { name: utf8Text(name), permissions: keyPermission.map(permissionOf) };
}

function fieldsOf({ type, key, rangeEnd }: Permission): MessageInitShape<typeof authpb.PermissionSchema> {
  return { permType: type, key, rangeEnd };
}

/** The encoded authpb.Permission. */
export function encodePermission(permission: Permission): Uint8Array {
  return messageBytes(authpb.PermissionSchema, fieldsOf(permission));
}

/** Converts a decoded permission. It copies the range, because the role outlives the message's buffer. */
export function permissionOf({ permType, key, rangeEnd }: authpb.Permission): Permission {
  return { type: permType, key: copyBytes(key), rangeEnd: copyBytes(rangeEnd) };
}
