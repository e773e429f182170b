// A user's effective permissions at one auth revision. The root role permits everything. Otherwise the
// readable and writable key ranges are the union of those of the user's roles.

import { compareEnds, exclusiveEndOf, type KeyRange, KeyRanges } from "#base";
import type { Access } from "./access.js";
import { ROOT } from "./identity.js";
import { PermissionType, type Role, type User } from "./record.js";

export class Rights {
  readonly isRoot: boolean;
  readonly read: KeyRanges;
  readonly write: KeyRanges;

  constructor(user: User, roleOf: (name: string) => Role | undefined) {
    this.isRoot = user.roles.includes(ROOT);
    // Old etcd releases could store ranges that are not grantable. Such a range grants nothing.
    const permissions = user.roles.flatMap((name) => roleOf(name)?.permissions ?? []).filter(isGrantable);
    const rangesFor = (type: number) =>
      new KeyRanges(permissions.filter((one) => one.type === type || one.type === PermissionType.ReadWrite));
    this.read = rangesFor(PermissionType.Read);
    this.write = rangesFor(PermissionType.Write);
  }

  permits(accesses: readonly Access[]): boolean {
    return (
      this.isRoot ||
      accesses.every(({ key, rangeEnd, write }) => (write ? this.write : this.read).covers(key, rangeEnd))
    );
  }
}

/** Whether a permission may be granted for this range: it must hold at least one key. */
export function isGrantable({ key, rangeEnd }: KeyRange): boolean {
  return key.length > 0 && compareEnds(key, exclusiveEndOf(key, rangeEnd)) < 0;
}
