// Finds the data that clients stored through the v2 API of etcd 3.5 and earlier. That data is not in the
// database: it exists only in the JSON of the newest raft snapshot and in the WAL entries after it. This
// server cannot serve it, and its first snapshot would destroy it, so the server looks for it beforehand.
//
// The WAL is not replayed exactly. Whenever the outcome of a request is unknown, the key counts as present.

import { utf8Text } from "#base";
import { mayBeBefore, type V2Node } from "#cluster";
import type { Entry } from "#proto";
import { V2_REMEDY, type V2Request, v2RequestIn } from "#state";

/** Keys are below /1; users and roles are below /2. The membership, below /0, is also in the database. */
const CLIENT_PATH = /^\/(?:1|2\/users|2\/roles)(?:\/|$)/;
const EXAMPLES_MAX = 3;

/** The expiry time of each key in Unix milliseconds, by its path in the v2 store. */
type Keys = Map<string, number>;

/** Whether a cluster of this version can still serve v2 keys. An undecided version is the empty string. */
export function mayServeV2(clusterVersion: string): boolean {
  return mayBeBefore(clusterVersion, 6);
}

/**
 * Returns the sorted names of the unexpired v2 keys, users and roles.
 * @param snapshotData the data of the newest raft snapshot, if there is one
 * @param entries the entries after that snapshot
 */
export function findV2Keys(
  snapshotData: Uint8Array | undefined,
  entries: readonly Entry[],
  unixMs: number,
): string[] {
  const keys: Keys = new Map();
  const json = snapshotData === undefined ? "" : utf8Text(snapshotData);
  if (/"Path":"\/[12]\//.test(json)) collect((JSON.parse(json) as { Root: V2Node }).Root, keys);
  for (const entry of entries) {
    const request = v2RequestIn(entry);
    if (request !== undefined) replay(request, keys);
  }
  const paths = [...keys].filter(([, expiresMs]) => expiresMs > unixMs).map(([path]) => path);
  return paths.map((path) => path.replace(/^\/1/, "").replace(/^\/2\/(user|role)s\//, "$1 ")).sort();
}

/** Explains why the keys prevent a takeover, and what to do. @param place where they were found */
export function v2KeysProblem(place: string, keys: readonly string[]): string {
  const examples = keys.slice(0, EXAMPLES_MAX).map((key) => JSON.stringify(key));
  if (keys.length > EXAMPLES_MAX) examples.push(`and ${keys.length - EXAMPLES_MAX} more`);
  return `${place} contains keys of the v2 API (${examples.join(", ")}), which etcd-ts cannot serve and would destroy. Remedy: ${V2_REMEDY}`;
}

function collect({ Path, ExpireTime, Children }: V2Node, keys: Keys): void {
  for (const child of Object.values(Children ?? {})) collect(child, keys);
  if (Children !== null || !CLIENT_PATH.test(Path)) return;
  // A key without a TTL has Go's zero time, which is in the year 1.
  const expiresMs = Date.parse(ExpireTime);
  keys.set(Path, expiresMs > 0 ? expiresMs : Number.POSITIVE_INFINITY);
}

function replay(write: V2Request, keys: Keys): void {
  const { method, path, compares, prevExist, expiresMs } = write;
  if (!CLIENT_PATH.test(path)) return;
  if (method === "DELETE") {
    // etcd rejects the deletion of the root directory.
    if (compares || path === "/1") return;
    keys.delete(path);
    if (write.isRecursive) for (const key of keys.keys()) if (key.startsWith(`${path}/`)) keys.delete(key);
  } else if ((method === "PUT" || method === "POST") && !write.isDirectory) {
    // POST names the key after an index of the v2 store, which is not in the entry.
    const key = method === "POST" ? `${path}/*` : path;
    const before = keys.get(key);
    if (before === undefined && (compares || prevExist === true)) return;
    const isCertain = method === "PUT" && !compares && prevExist !== false;
    keys.set(key, isCertain ? expiresMs : Math.max(before ?? 0, expiresMs));
  }
}
