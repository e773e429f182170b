// Works out from the roles of the web console's signed-in user which key ranges that user may read, so that
// the page requests only those.

import { ApiError, call, session } from "./api.js";
import { EVERYTHING, LAST, type Range } from "./bytes.js";
import { type Child, h } from "./dom.js";
import { addressOf, addressOfPrefix, isPrefix, isSingle, nameOfRange, shownName } from "./names.js";
import { areReadsLocal, range } from "./reads.js";

export interface Permission {
  /** Absent means READ. */
  readonly permType?: "READ" | "WRITE" | "READWRITE";
  readonly key?: string;
  readonly range_end?: string;
}

/** The user's last known permissions, cached because they cannot be read without a quorum. */
const STORED = "etcd-console-rights";

export function rangeOf({ key = "", range_end = "" }: Permission): Range {
  const [start, end] = [atob(key), atob(range_end)];
  if (end === "") return { start, end: `${start}\0` };
  return { start: start === "" ? "\0" : start, end: end === "\0" ? LAST : end };
}

export async function rolesOf(name: string, signal: AbortSignal): Promise<readonly string[]> {
  return (await call<{ roles?: readonly string[] }>("auth/user/get", { name }, signal)).roles ?? [];
}

export async function permissionsOf(role: string, signal: AbortSignal): Promise<readonly Permission[]> {
  return (await call<{ perm?: readonly Permission[] }>("auth/role/get", { role }, signal)).perm ?? [];
}

/**
 * The readable ranges, sorted, with none contained in another. Root may read everything, and so may anyone if
 * authentication is off. Undefined if the permissions cannot be read right now.
 */
export async function readableRanges(signal: AbortSignal): Promise<readonly Range[] | undefined> {
  if (session === undefined) return [EVERYTHING];
  const { user } = session;
  if (areReadsLocal()) return storedRanges(user, signal);
  try {
    const ranges = await askedRanges(user, signal);
    sessionStorage.setItem(STORED, JSON.stringify({ user, ranges }));
    return ranges;
  } catch (error) {
    if (error instanceof ApiError && error.isTransient) return storedRanges(user, signal);
    throw error;
  }
}

async function askedRanges(user: string, signal: AbortSignal): Promise<readonly Range[]> {
  const roles = await rolesOf(user, signal);
  if (roles.includes("root")) return [EVERYTHING];
  const permissions = await Promise.all(roles.map((role) => permissionsOf(role, signal)));
  const readable = permissions.flat().filter(({ permType }) => permType !== "WRITE");
  // Among ranges with the same start, the longest comes first.
  const sorted = readable.map(rangeOf).sort((a, b) => order(a.start, b.start) || order(b.end, a.end));
  let last: Range | undefined;
  return sorted.filter((one) => {
    if (last !== undefined && one.end <= last.end) return false;
    last = one;
    return true;
  });
}

async function storedRanges(user: string, signal: AbortSignal): Promise<readonly Range[] | undefined> {
  const stored = JSON.parse(sessionStorage.getItem(STORED) ?? "{}");
  if (stored.user === user) return stored.ranges;
  try {
    await range(EVERYTHING, { count_only: true }, signal);
    return [EVERYTHING];
  } catch (error) {
    if (error instanceof ApiError && error.isDenied) return undefined;
    throw error;
  }
}

function order(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** Explains a "permission denied" by listing what the user may read. */
export async function rejectionView(signal: AbortSignal): Promise<HTMLElement> {
  const ranges = await readableRanges(signal);
  const text = `The roles of ${session?.user ?? "this client"} do not allow reading this key.`;
  if (ranges === undefined || ranges.length === 0) return h("div", {}, h("p", {}, text), rightsText(ranges));
  const items = ranges.map((one) => h("li", {}, linkOf(one)));
  return h("div", {}, h("p", {}, text, " They allow:"), h("ul", { class: "rights" }, ...items));
}

/** Explains why a user sees no keys. */
export function rightsText(ranges: readonly Range[] | undefined): HTMLElement {
  const text =
    ranges === undefined
      ? "Your permissions cannot be read while the cluster has no quorum. Enter a key or a prefix to open it."
      : "Your roles do not allow reading any keys. A user with the root role can grant that permission.";
  return h("p", { class: "quiet" }, text);
}

function linkOf(keys: Range): Child {
  const name = shownName(nameOfRange(keys));
  if (isSingle(keys)) return h("a", { href: addressOf(keys.start) }, name);
  return isPrefix(keys) ? h("a", { href: addressOfPrefix(keys.start) }, name) : name;
}
