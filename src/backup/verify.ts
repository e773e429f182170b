// Implements `etcdutl snapshot verify`. It proves that a snapshot can be restored by restoring it into a
// temporary directory and loading the result as a member would. For a backup location, it does that with
// every full backup, and replays every archive.

import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { errorText, SILENT } from "#base";
import { type DatabaseContent, loadDatabase, membershipIn, OfflineError } from "#offline";
import { allOrNothing, databasePaths, dataDirPaths } from "#storage";
import { withSnapshotFile } from "./fetch-backup.js";
import { type Period, periodsOf } from "./replay/inventory.js";
import { temporaryDirectory } from "./replay/scratch.js";
import { BackupSource, type SourceOptions } from "./replay/source.js";
import { archiveProblems } from "./replay/verify-archive.js";
import { restoreSnapshot } from "./restore.js";
import type { Identities } from "./store/index.js";

/** The snapshot is restored as the only member of a new cluster. */
const MEMBER = {
  name: "trial",
  peerUrls: ["http://localhost:2380"],
  initialCluster: "trial=http://localhost:2380",
  initialClusterToken: "trial",
  walDir: "",
  bumpRevision: 0,
};

const PROBLEMS_SHOWN = 20;

export interface SnapshotContent extends DatabaseContent {
  /** The number of members in the cluster from which the snapshot was taken. */
  readonly members: number;
}

/**
 * @param source a file, or s3://BUCKET/PREFIX/NAME
 * @param skipHashCheck accepts a file without a SHA-256, such as a copy of a member's database
 * @param identities the private keys for an encrypted backup
 * @throws OfflineError or CorruptImageError if the file is corrupt
 */
export async function verifySnapshot(
  source: string,
  skipHashCheck: boolean,
  identities: Identities = [],
): Promise<SnapshotContent> {
  const directory = mkdtempSync(join(temporaryDirectory(), "etcd-verify-"));
  const dataDir = join(directory, "data");
  const verify = async (snapshotPath: string): Promise<SnapshotContent> => {
    await restoreSnapshot({ ...MEMBER, snapshotPath, dataDir, skipHashCheck }, SILENT);
    const restored = load(databasePaths(dataDirPaths(dataDir).snap).bbolt);
    return { ...restored, members: membershipIn(snapshotPath).list().length };
  };
  const work = () => withSnapshotFile(source, join(directory, "snapshot.db"), verify, identities);
  return allOrNothing([directory], work).finally(() => rmSync(directory, { recursive: true, force: true }));
}

export interface LocationContent {
  readonly backups: number;
  readonly segments: number;
  /** The spans and gaps, newest first. A gap here is one that the members could not avoid. */
  readonly periods: readonly Period[];
}

/**
 * @param location a directory, or s3://BUCKET/PREFIX
 * @throws OfflineError that lists every file which is corrupt, missing or out of place
 */
export async function verifyLocation(location: string, options: SourceOptions): Promise<LocationContent> {
  const source = await BackupSource.open(location, options, { hash: "required", isForKeys: false });
  try {
    const { inventory } = source;
    if (inventory === undefined) throw new OfflineError(`${location} is not a backup directory or S3 prefix`);
    const problems = new Set<string>();
    for (const { name } of inventory.backups) {
      await source.fullBackup(name).then(
        ({ path }) =>
          verifySnapshot(path, false).catch((error) =>
            problems.add(`${source.pathOf(name)}: ${errorText(error)}`),
          ),
        (error) => problems.add(errorText(error)),
      );
    }
    for (const problem of await archiveProblems(source, inventory)) problems.add(problem);
    if (problems.size > 0) throw new OfflineError(problemList(location, [...problems]));
    const segments = inventory.histories.reduce((sum, history) => sum + history.segments.length, 0);
    return { backups: inventory.backups.length, segments, periods: periodsOf(inventory) };
  } finally {
    source.close();
  }
}

/** A wrong key affects every file, so the list is cut short. */
function problemList(location: string, problems: readonly string[]): string {
  const more = problems.length - PROBLEMS_SHOWN;
  const lines = [...problems.slice(0, PROBLEMS_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])];
  return `${location} failed verification:\n  ${lines.join("\n  ")}`;
}

function load(path: string): DatabaseContent {
  try {
    return loadDatabase(path);
  } catch (error) {
    throw new OfflineError(`no member could start on what was restored: ${errorText(error)}`);
  }
}
