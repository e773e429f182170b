// Deep-copies a member, including everything that Raft keeps in memory, and serializes it to a canonical
// string (its "portrait"). The Raft model checker treats members with equal portraits as the same state. Both
// functions walk over all fields, so a new field needs no change here. The few that are left out are listed
// below, with the reason.

import { type Random, SILENT } from "#base";
import { Entry, EntryType, HardState, type MemberId, RaftMessage, Snapshot } from "#proto";
import { Configuration, confChangeOf, Majority, ReadState, Role, SoftState } from "#raft";

/** Makes every election timeout the shortest possible one. The search decides when it expires. */
export const NO_CHANCE: Random = Object.freeze({ uint32: () => 0, float: () => 0, below: () => 0 });

/** Objects of these classes never change, so copies share them. */
const VALUES = new Set<unknown>([
  Configuration,
  Entry,
  HardState,
  Majority,
  RaftMessage,
  ReadState,
  Snapshot,
  SoftState,
  Uint8Array,
]);
const SHARED = new Set<unknown>([SILENT]);

type Fields = Record<string, unknown>;

export function copyOf<T>(value: T, copies = new Map<unknown, unknown>()): T {
  if (typeof value !== "object" || value === null) return value;
  if (VALUES.has(value.constructor) || SHARED.has(value) || Object.isFrozen(value)) return value;
  const known = copies.get(value);
  if (known !== undefined) return known as T;
  if (value instanceof WeakSet) return new WeakSet() as T;
  if (value instanceof Set) return new Set(value) as T;
  if (value instanceof Map) {
    const map = new Map();
    copies.set(value, map);
    for (const [key, one] of value) map.set(key, copyOf(one, copies));
    return map as T;
  }
  if (Array.isArray(value)) {
    // Rings of entries have many empty places.
    const isFlat = value.every((one) => typeof one !== "object" || VALUES.has(one?.constructor));
    const array = isFlat ? value.slice() : value.map((one) => copyOf(one, copies));
    copies.set(value, array);
    return array as T;
  }
  const copy = Object.create(Object.getPrototypeOf(value)) as Fields;
  copies.set(value, copy);
  for (const key of Object.keys(value)) copy[key] = copyOf((value as Fields)[key], copies);
  return copy as T;
}

/** A permutation of the member IDs. */
export type Renaming = (id: MemberId) => MemberId;

/** The fields that have no effect on a member's behaviour. */
const IGNORED = new Set([
  // The same in all states of a search.
  "config",
  "rules",
  "first",
  "storage",
  "applyingBytesMax",
  "inflightMessagesMax",
  "inflightBytesMax",
  // Caches, indexes, and what only the log says.
  "cache",
  "cacheLo",
  "cacheHi",
  "cacheBytes",
  "byId",
  "rivalTerm",
  "shortcuts",
  "own",
  "softState",
  "hardState",
  // The limits are never reached.
  "inflights",
  "applyingBytes",
  "uncommittedBytes",
  // Only for snapshots and the quorum check, which no search has.
  "recentActive",
]);

export function portraitOf(value: unknown, rename: Renaming): string {
  switch (typeof value) {
    case "bigint":
      return `m${rename(value)}`;
    case "object":
      break;
    default:
      return String(value);
  }
  if (value === null) return "-";
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  if (value instanceof Entry) return portraitOfEntry(value, rename);
  if (value instanceof Map) {
    const pairs = [...value].map(([key, one]) => `${portraitOf(key, rename)}=${portraitOf(one, rename)}`);
    return `{${pairs.sort().join()}}`;
  }
  if (value instanceof Set) return `{${[...value].map((one) => portraitOf(one, rename)).sort()}}`;
  if (Array.isArray(value)) {
    const parts = value.map((one) => portraitOf(one, rename));
    // Members are listed by id, so another order has no meaning.
    const isOfMembers = typeof (value[0]?.id ?? value[0]) === "bigint";
    return `[${(isOfMembers ? parts.sort() : parts).join()}]`;
  }
  return portraitOfFields(value as Fields, rename);
}

function portraitOfFields(fields: Fields, rename: Renaming): string {
  if ("slots" in fields && "mask" in fields) return portraitOfRing(fields, rename);
  const left = new Set<string>();
  // Only a non-leader's votes and a leader's progress records matter, because a new role resets both.
  if ("tracker" in fields) {
    const { role, tracker } = fields as { role: Role; tracker: Fields };
    let text = `configuration:${portraitOf(tracker.configuration, rename)};`;
    if (role === Role.Leader) text += `members:${portraitOf(tracker.members, rename)};`;
    else text += `votes:${portraitOf(tracker.votes, rename)};`;
    left.add("tracker");
    return text + portraitOfRest(fields, left, rename);
  }
  return portraitOfRest(fields, left, rename);
}

function portraitOfRest(fields: Fields, left: ReadonlySet<string>, rename: Renaming): string {
  let text = "";
  for (const key of Object.keys(fields)) {
    if (IGNORED.has(key) || left.has(key)) continue;
    const value = fields[key];
    if (value !== undefined && typeof value !== "function") text += `${key}:${portraitOf(value, rename)};`;
  }
  return `(${text})`;
}

/** Old entries may be left in the places outside the ring's window. */
function portraitOfRing(fields: Fields, rename: Renaming): string {
  const { firstIndex, length, slots, mask } = fields as {
    firstIndex: number;
    length: number;
    slots: Entry[];
    mask: number;
  };
  const entries = Array.from({ length }, (_, i) => portraitOf(slots[(firstIndex + i) & mask], rename));
  return `${firstIndex}[${entries}]`;
}

function portraitOfEntry(entry: Entry, rename: Renaming): string {
  const { term, index, type, data } = entry;
  const head = `${term}/${index}`;
  if (type !== EntryType.Normal) {
    const steps = confChangeOf(entry)?.changes.map(({ type, nodeId }) => `${type}m${rename(nodeId)}`);
    return `${head}c${steps}`;
  }
  const text = Buffer.from(data).toString("latin1");
  return head + (text.startsWith("p") ? `p${rename(BigInt(text[1]))}${text.slice(2)}` : text);
}

/** Returns a 64-bit hash of a string, as two 32-bit numbers. */
export function hashOf(text: string): readonly [number, number] {
  let a = 0xdeadbeef;
  let b = 0x41c6ce57;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    a = Math.imul(a ^ code, 2654435761);
    b = Math.imul(b ^ code, 1597334677);
    a = (a << 13) | (a >>> 19);
    b = (b << 17) | (b >>> 15);
  }
  a = Math.imul(a ^ (a >>> 16), 2246822507) ^ Math.imul(b ^ (b >>> 13), 3266489909);
  b = Math.imul(b ^ (b >>> 16), 2246822507) ^ Math.imul(a ^ (a >>> 13), 3266489909);
  return [a >>> 0, b >>> 0];
}
