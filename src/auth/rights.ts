// A user's effective permissions at one auth revision. The root role permits everything. Otherwise the
// readable and writable key ranges are the union of those of the user's roles. Overlapping and adjacent
// ranges are merged up front, so a check only has to find the one range that contains the request's start
// key.
//
// A range is a key and a range end, as in a request: an empty end means a single key, and "\0" means all keys
// from the key on. Both the granted and the requested range go through `exclusiveEndOf`, so they are
// interpreted in the same way as when the request is executed.

import { compareBytes, EMPTY_BYTES } from "#base";
import type { Access } from "./access.js";
import { ROOT } from "./identity.js";
import { type KeyRange, PermissionType, type Role, type User } from "./record.js";

export class Rights {
  readonly isRoot: boolean;
  readonly read: KeyRanges;
  readonly write: KeyRanges;

  constructor(user: User, roleOf: (name: string) => Role | undefined) {
    this.isRoot = user.roles.includes(ROOT);
    const permissions = user.roles.flatMap((name) => roleOf(name)?.permissions ?? []);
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

/** The half-open range [begin, end). An empty `end` means unbounded. */
interface Interval {
  readonly begin: Uint8Array;
  readonly end: Uint8Array;
}

export class KeyRanges {
  /** Sorted, with no two intervals overlapping or adjacent. */
  private readonly merged: readonly Interval[];

  constructor(ranges: readonly KeyRange[]) {
    this.merged = merge(
      ranges
        .map(intervalOf)
        .filter(holdsKeys)
        .sort((a, b) => compareBytes(a.begin, b.begin)),
    );
  }

  /**
   * Returns true if every key in the range is granted. As in etcd, a range whose end is before its start
   * still requires permission on its start key.
   */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    if (key.length === 0) return false; // The empty key is never valid.
    const found = this.merged.findLast(({ begin }) => compareBytes(begin, key) <= 0);
    if (found === undefined || compareEnds(key, found.end) >= 0) return false;
    return rangeEnd.length === 0 || compareEnds(exclusiveEndOf(key, rangeEnd), found.end) <= 0;
  }
}

/** Whether a permission may be granted for this range: it must hold at least one key. */
export function isGrantable(range: KeyRange): boolean {
  return range.key.length > 0 && holdsKeys(intervalOf(range));
}

function intervalOf({ key, rangeEnd }: KeyRange): Interval {
  return { begin: key, end: exclusiveEndOf(key, rangeEnd) };
}

function exclusiveEndOf(key: Uint8Array, rangeEnd: Uint8Array): Uint8Array {
  if (rangeEnd.length === 0) return Buffer.concat([key, Uint8Array.of(0)]);
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? EMPTY_BYTES : rangeEnd;
}

/** Old etcd releases could store ranges that contain no key. Such a range grants nothing. */
function holdsKeys({ begin, end }: Interval): boolean {
  return begin.length > 0 && compareEnds(begin, end) < 0;
}

function merge(sorted: readonly Interval[]): Interval[] {
  const merged: Interval[] = [];
  for (const { begin, end } of sorted) {
    const last = merged.at(-1);
    if (last === undefined || compareEnds(begin, last.end) > 0) merged.push({ begin, end });
    else if (compareEnds(end, last.end) > 0) merged[merged.length - 1] = { begin: last.begin, end };
  }
  return merged;
}

/** Compares two range ends. The empty (unbounded) end sorts last. */
function compareEnds(a: Uint8Array, b: Uint8Array): number {
  if (a.length === 0 || b.length === 0) return b.length === a.length ? 0 : a.length === 0 ? 1 : -1;
  return compareBytes(a, b);
}
