// Lowers the cluster version that is stored in a stopped member's data directory, so that an older etcd can
// start on it.
//
// etcd exits with "invalid downgrade" if its WAL raises the cluster version above its own. Every WAL of ours
// contains such an entry, because the leader raises the cluster version to the highest one that all members
// support. Entries before a snapshot are not replayed, so this file adds a Raft snapshot at the last applied
// entry, and records the lower version in it. That is also needed if an earlier release has already
// downgraded the cluster, because the entry that raised the version is still in the WAL.

import { utf8 } from "#base";
import {
  compareVersions,
  encodeV2Store,
  isBefore35,
  Membership,
  parseVersion,
  type Version,
  versionText,
} from "#cluster";
import {
  ConfState,
  type Entry,
  EntryType,
  HardState,
  Operation,
  ParsedRequest,
  parseRequest,
  Snapshot,
} from "#proto";
import { completeConfState, readApplied, readConfState } from "#replica";
import { type DatabaseChanges, type DatabaseFile, NodeDisk, Snapshotter, Wal, WalSnapshot } from "#storage";
import { FileBackend } from "./file-backend.js";
import { OfflineError } from "./offline-error.js";

/** etcd 3.4 crashes on these operations, or mistakes a hashed password for an empty one. */
const SINCE_3_5 = [
  Operation.AuthStatus,
  Operation.AuthUserAdd,
  Operation.AuthUserChangePassword,
  Operation.ClusterVersionSet,
  Operation.ClusterMemberAttrSet,
  Operation.DowngradeInfoSet,
  Operation.DowngradeVersionTest,
].map(({ field }): number => field);
const CLUSTER_VERSION = utf8("clusterVersion");

/**
 * Adds the snapshot to the WAL and to the snapshot directory.
 * @param onProblem throws to abort the migration, or returns to ignore the problem
 * @returns the changes that the caller must make to the database
 */
export async function lowerClusterVersion(
  directories: { readonly wal: string; readonly snap: string },
  file: DatabaseFile,
  target: Version,
  onProblem: (problem: string) => void,
): Promise<NonNullable<DatabaseChanges["entries"]>> {
  const database = new FileBackend(file);
  const membership = Membership.load(database);
  const version = parseVersion(membership.version);
  if (version === undefined) return [];
  const isHigher = compareVersions(version, target) > 0;
  const memberCount = membership.list().length;
  if (isBefore35(target) && isHigher && memberCount > 1)
    onProblem(
      `the cluster has ${memberCount} members, and etcd before 3.5 exits if it runs beside newer members. Remedy: stop all of them, run this with --force ` +
        "on each, and then start the older etcd",
    );
  const { index, term } = readApplied(database);
  const data = encodeV2Store({ ...membership.state(), version: versionText(isHigher ? target : version) });
  const snapshotter = new Snapshotter(new NodeDisk(), directories.snap);
  const newest = await snapshotter.findNewest(directories.wal);
  const at = newest === undefined ? new WalSnapshot() : new WalSnapshot(newest.index, newest.term);
  const { wal, contents } = await Wal.open(new NodeDisk(), directories.wal, at);
  try {
    const { hardState, entries } = contents;
    if (isBefore35(target)) rejectNewRequests(entries, index);
    completeConfState(
      database,
      newest?.confState ?? new ConfState(),
      entries,
      (id) => membership.member(id) !== undefined,
    );
    const confState = readConfState(database);
    await snapshotter.save(new Snapshot(index, term, confState, data));
    const state = new HardState(hardState.term, hardState.vote, Math.max(hardState.commit, index));
    await wal.saveSnapshot(new WalSnapshot(index, term, confState), state);
  } finally {
    await wal.close();
  }
  if (!isHigher) return [];
  return [{ bucket: "cluster", key: CLUSTER_VERSION, value: utf8(versionText(target)) }];
}

/**
 * After a crash, the WAL may contain entries that are not in the database. The older etcd would apply them.
 */
function rejectNewRequests(entries: readonly Entry[], appliedIndex: number): void {
  const request = new ParsedRequest();
  for (const { type, index, data } of entries) {
    if (index <= appliedIndex || type !== EntryType.Normal || data.length === 0) continue;
    parseRequest(data, request);
    if (SINCE_3_5.includes(request.field))
      throw new OfflineError(
        "the log ends with requests that etcd before 3.5 does not know. Remedy: start the member, stop it with SIGTERM, and migrate again",
      );
  }
}
