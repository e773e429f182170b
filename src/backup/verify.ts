// `etcdutl snapshot verify`: proves that a snapshot can be restored, by doing it in a temporary folder.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorText, SILENT } from "#base";
import { type DatabaseContent, loadDatabase, membershipIn, OfflineError } from "#offline";
import { allOrNothing, databasePaths, dataDirPaths } from "#storage";
import { withSnapshotFile } from "./fetch-backup.js";
import { restoreSnapshot } from "./restore.js";

/** The only member of a new cluster. */
const MEMBER = {
  ...{ name: "trial", peerUrls: ["http://localhost:2380"], initialCluster: "trial=http://localhost:2380" },
  ...{ initialClusterToken: "trial", walDir: "", bumpRevision: 0 },
};

export interface SnapshotContent extends DatabaseContent {
  /** Members of the cluster that the snapshot is from. */
  readonly members: number;
}

/**
 * @param source a file, or s3://BUCKET/PREFIX/NAME
 * @param skipHashCheck takes a file without its SHA-256, such as a copy of a member's database
 * Throws OfflineError or CorruptImageError when the file is damaged.
 */
export async function verifySnapshot(source: string, skipHashCheck: boolean): Promise<SnapshotContent> {
  const folder = mkdtempSync(join(tmpdir(), "etcd-verify-"));
  const dataDir = join(folder, "data");
  const verify = async (snapshotPath: string): Promise<SnapshotContent> => {
    await restoreSnapshot({ ...MEMBER, snapshotPath, dataDir, skipHashCheck }, SILENT);
    const restored = load(databasePaths(dataDirPaths(dataDir).snap).bbolt);
    return { ...restored, members: membershipIn(snapshotPath).list().length };
  };
  const work = () => withSnapshotFile(source, join(folder, "snapshot.db"), verify);
  return allOrNothing([folder], work).finally(() => rmSync(folder, { recursive: true, force: true }));
}

function load(path: string): DatabaseContent {
  try {
    return loadDatabase(path);
  } catch (error) {
    throw new OfflineError(`no member could start on what was restored: ${errorText(error)}`);
  }
}
