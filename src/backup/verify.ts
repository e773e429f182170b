// Implements `etcdutl snapshot verify`. It proves that a snapshot can be restored by restoring it into a
// temporary directory and loading the result as a member would.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorText, SILENT } from "#base";
import { type DatabaseContent, loadDatabase, membershipIn, OfflineError } from "#offline";
import { allOrNothing, databasePaths, dataDirPaths } from "#storage";
import { withSnapshotFile } from "./fetch-backup.js";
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
  const directory = mkdtempSync(join(tmpdir(), "etcd-verify-"));
  const dataDir = join(directory, "data");
  const verify = async (snapshotPath: string): Promise<SnapshotContent> => {
    await restoreSnapshot({ ...MEMBER, snapshotPath, dataDir, skipHashCheck }, SILENT);
    const restored = load(databasePaths(dataDirPaths(dataDir).snap).bbolt);
    return { ...restored, members: membershipIn(snapshotPath).list().length };
  };
  const work = () => withSnapshotFile(source, join(directory, "snapshot.db"), verify, identities);
  return allOrNothing([directory], work).finally(() => rmSync(directory, { recursive: true, force: true }));
}

function load(path: string): DatabaseContent {
  try {
    return loadDatabase(path);
  } catch (error) {
    throw new OfflineError(`no member could start on what was restored: ${errorText(error)}`);
  }
}
