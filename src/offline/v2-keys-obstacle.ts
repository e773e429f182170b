// Checks whether a data directory contains keys of the v2 API, which etcd-ts does not serve. `etcdctl doctor
// --takeover` runs this check in advance. It neither changes nor locks the directory, so the member may be
// running.

import { decodeEntry, type Entry } from "#proto";
import { findV2Keys, mayServeV2, v2KeysProblem } from "#server";
import { v2RequestIn } from "#state";
import { dataDirPaths, NodeDisk, RecordType, readSnapFile, walkWal } from "#storage";

/**
 * Returns the reason why a member would not start on the data, or undefined if there are no v2 keys.
 * @param walDir "" if the WAL is in the data directory
 * @param version the cluster version, or "" if it is unknown
 */
export async function v2KeysObstacle(
  dataDir: string,
  walDir: string,
  version: string,
): Promise<string | undefined> {
  if (!mayServeV2(version)) return undefined;
  const disk = new NodeDisk();
  const { snap, wal } = dataDirPaths(dataDir, walDir);
  if ((await disk.stat(snap)) === undefined) return undefined;
  const newest = (await disk.list(snap)).findLast((name) => name.endsWith(".snap"));
  const snapshot = newest === undefined ? undefined : await readSnapFile(disk, `${snap}/${newest}`);
  const first = (snapshot?.index ?? 0) + 1;
  const entries: Entry[] = [];
  await walkWal(disk, wal, ({ type, data }) => {
    if (type !== RecordType.Entry) return;
    const entry = decodeEntry(new Uint8Array(data), 0, data.length);
    // An entry overwrites any uncommitted entries at or after its index.
    while ((entries.at(-1)?.index ?? 0) >= entry.index) entries.pop();
    // The other entries could take gigabytes.
    if (entry.index >= first && v2RequestIn(entry) !== undefined) entries.push(entry);
  });
  const keys = findV2Keys(snapshot?.data, entries, Date.now());
  return keys.length === 0 ? undefined : v2KeysProblem("the data directory", keys);
}
