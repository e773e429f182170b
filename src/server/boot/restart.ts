// Restarts a member that has a WAL. It opens the WAL at the newest Raft snapshot, finishes a snapshot
// installation that a crash has interrupted, and checks that the database matches the WAL. The flags that
// describe a new cluster are ignored.

import { WireReader } from "#base";
import { Membership } from "#cluster";
import { ConfigError, dataDirOf } from "#config";
import { Snapshot } from "#proto";
import { installDatabaseSnapshot, readApplied, readConfState } from "#replica";
import { validSnapshots, Wal, WalSnapshot } from "#storage";
import { findV2Keys, mayServeV2, v2KeysProblem } from "../v2-keys.js";
import { completeDatabase } from "./complete-database.js";
import { checkDataMatchesLog, checkHistoryOfLog, checkRestoredLog } from "./data-matches-log.js";
import type { LocalMember, MemberFiles, MemberLog } from "./open-files.js";
import { installRecovered } from "./recovered-database.js";

export async function openLog(parts: MemberFiles): Promise<MemberLog> {
  const { disk, dataDir, files, snapshotter, walOptions } = parts;
  const snapshot = (await snapshotter.findNewest(dataDir.walDirectory)) ?? (await snapshotInDatabase(parts));
  const at = snapshot === undefined ? new WalSnapshot() : new WalSnapshot(snapshot.index, snapshot.term);
  const { wal, contents } = await Wal.open(disk, dataDir.walDirectory, at, walOptions);
  files.push(() => wal.close());
  return { ...ownerOf(contents.metadata), wal, contents, snapshot };
}

/** Decodes etcdserverpb.Metadata by hand, so that startup does not load the generated codecs. */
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

/**
 * Whether no write was ever completed. A power loss may leave entries of the first write without the hard
 * state that ends it.
 */
export function isEmpty({ snapshot, contents }: MemberLog): boolean {
  return snapshot === undefined && contents.hardState.term === 0;
}

export async function restart(parts: MemberFiles, found: MemberLog): Promise<LocalMember & MemberLog> {
  const log = await installRecovered(parts, found);
  const { backend, config, dataDir, logger } = parts;
  const { snapshot, contents, localId, clusterId } = log;
  await checkRestoredLog(parts, contents);
  await checkHistoryOfLog(parts, contents);
  checkNoV2Keys(parts, log);
  if (snapshot !== undefined) await finishSnapshotInstall(parts, snapshot.index);
  const self = { id: localId, name: config.name, peerUrls: config.initialAdvertisePeerUrls };
  checkDataMatchesLog(backend, snapshot, contents, dataDir, self);
  completeDatabase(backend, snapshot, contents.entries, config.maxLearners);
  logger.info("restarting local member", {
    "local-member-id": localId,
    "cluster-id": clusterId,
    "commit-index": contents.hardState.commit,
  });
  return { ...log, peers: [], learned: [] };
}

/**
 * A WAL may lack its first entries even though there is no snapshot file: etcd 3.8 writes none, and a file
 * may be corrupt. The database then serves as the snapshot, at the newest snapshot record in the WAL that it
 * has reached.
 */
async function snapshotInDatabase({ disk, dataDir, backend }: MemberFiles): Promise<Snapshot | undefined> {
  const applied = readApplied(backend);
  const marks = await validSnapshots(disk, dataDir.walDirectory);
  const mark = marks.filter(({ index }) => index > 0 && index <= applied.index).at(-1);
  if (mark === undefined) return undefined;
  return new Snapshot(mark.index, mark.term, mark.confState ?? readConfState(backend));
}

/**
 * Finishes installing a received snapshot, if the member crashed after recording it in the WAL but before
 * replacing the database.
 */
async function finishSnapshotInstall(
  { disk, snapshotter, backend }: MemberFiles,
  index: number,
): Promise<void> {
  if (readApplied(backend).index >= index) await snapshotter.removeOrphanDatabases(index + 1);
  else if ((await disk.stat(snapshotter.databasePath(index))) !== undefined)
    await installDatabaseSnapshot(snapshotter, backend, index);
}

/**
 * The data of etcd 3.4 or 3.5 may contain keys of the v2 API. This server cannot serve them and would lose them.
 * @throws ConfigError if there are such keys, unless the operator has agreed with --discard-v2-keys
 */
function checkNoV2Keys({ backend, clock, config, logger }: MemberFiles, log: MemberLog): void {
  if (!mayServeV2(Membership.load(backend).version)) return;
  const keys = findV2Keys(log.snapshot?.data, log.contents.entries, clock.wallTime());
  if (keys.length === 0) return;
  if (!config.discardV2Keys) throw new ConfigError(v2KeysProblem(dataDirOf(config), keys));
  logger.warn("discarding the keys of the v2 API", { count: keys.length });
}
