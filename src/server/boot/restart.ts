// The start of a member that has a log. It uses the log and the database; the configuration of a new cluster is ignored.

import { WireReader } from "#base";
import { ConfState, Snapshot } from "#proto";
import { completeConfState, installDatabaseSnapshot, readApplied, readConfState } from "#replica";
import { validSnapshots, Wal, type WalContents, WalSnapshot } from "#storage";
import { checkDataMatchesLog, checkRestoredLog } from "./data-matches-log.js";
import type { BootContext, LocalMember } from "./open-files.js";
import { checkNoV2Keys } from "./v2-data.js";

/** An open log, and whose it is. Without a snapshot it is there from its first entry. */
export interface MemberLog extends Omit<LocalMember, "peers" | "learned"> {
  readonly contents: WalContents;
}

export async function openLog(parts: BootContext): Promise<MemberLog> {
  const { disk, dataDir, files, snapshotter, walOptions } = parts;
  const snapshot = (await snapshotter.findNewest(dataDir.walDirectory)) ?? (await snapshotInDatabase(parts));
  const at = snapshot === undefined ? new WalSnapshot() : new WalSnapshot(snapshot.index, snapshot.term);
  const { wal, contents } = await Wal.open(disk, dataDir.walDirectory, at, walOptions);
  files.push(() => wal.close());
  return { ...ownerOf(contents.metadata), wal, contents, snapshot };
}

/** Reads etcdserverpb.Metadata. With its schema every start would load the generated codecs. */
export function ownerOf(metadata: Uint8Array): Pick<MemberLog, "clusterId" | "localId"> {
  const reader = new WireReader(metadata);
  let [localId, clusterId] = [0n, 0n];
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x08) localId = reader.bigUint64();
    else if (tag === 0x10) clusterId = reader.bigUint64();
    else reader.skip(tag);
  }
  return { clusterId, localId };
}

/** Whether nothing was ever saved. A loss of power may leave entries of the first write, without the state that ends it. */
export function isEmpty({ snapshot, contents }: MemberLog): boolean {
  return snapshot === undefined && contents.hardState.term === 0;
}

export async function restart(parts: BootContext, log: MemberLog): Promise<LocalMember & MemberLog> {
  const { backend, config, dataDir, logger } = parts;
  const { snapshot, contents, localId, clusterId } = log;
  await checkRestoredLog(parts, contents);
  checkNoV2Keys(parts, log);
  if (snapshot !== undefined) await finishSnapshotInstall(parts, snapshot.index);
  completeConfState(backend, snapshot?.confState ?? new ConfState(), contents.entries);
  const self = { id: localId, name: config.name, peerUrls: config.initialAdvertisePeerUrls };
  checkDataMatchesLog(backend, snapshot, contents, dataDir, self);
  logger.info("restarting local member", {
    "local-member-id": localId,
    "cluster-id": clusterId,
    "commit-index": contents.hardState.commit,
  });
  return { ...log, peers: [], learned: [] };
}

/**
 * A log may begin after its first entries although there is no snapshot file: etcd 3.8 writes none, and one may be damaged. The database
 * is then the snapshot, from the newest mark in the log that it has reached.
 */
async function snapshotInDatabase({ disk, dataDir, backend }: BootContext): Promise<Snapshot | undefined> {
  const applied = readApplied(backend);
  const marks = await validSnapshots(disk, dataDir.walDirectory);
  const mark = marks.filter(({ index }) => index > 0 && index <= applied.index).at(-1);
  if (mark === undefined) return undefined;
  return new Snapshot(mark.index, mark.term, mark.confState ?? readConfState(backend));
}

/** A crash between the announcement of a received log snapshot and the end of its installation: its image is still there. */
async function finishSnapshotInstall(
  { disk, snapshotter, backend }: BootContext,
  index: number,
): Promise<void> {
  if (readApplied(backend).index >= index) await snapshotter.removeOrphanDatabases(index + 1);
  else if ((await disk.stat(snapshotter.databasePath(index))) !== undefined)
    await installDatabaseSnapshot(snapshotter, backend, index);
}
