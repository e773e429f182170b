// `etcdutl migrate`: makes the data directory of a stopped member one for the etcd of another version.
//
// Versions differ in one entry of the database, `storageVersion`, which exists from 3.6 on, and in what they accept as the version of the
// cluster. etcd 3.4, which Debian 12 has, also ends at requests that it does not know: none may be left in the log.

import { existsSync } from "node:fs";
import { type Logger, utf8, utf8Text } from "#base";
import { compareVersions, parseVersion, type Version, versionText } from "#cluster";
import { decodeEntry, EntryType, Operation, ParsedRequest, parseRequest } from "#proto";
import {
  type DatabaseFile,
  dataDirPaths,
  NodeDisk,
  openDatabaseFile,
  RecordType,
  rewriteDatabase,
  validSnapshots,
  walkWal,
} from "#storage";
import { type OfflineOptions, withDataDir } from "./locked-data-dir.js";
import { lowerClusterVersion } from "./lower-cluster-version.js";
import { OfflineError } from "./offline-error.js";

const V3_4: Version = { major: 3, minor: 4, patch: 0 };
const V3_5: Version = { major: 3, minor: 5, patch: 0 };
const V3_6: Version = { major: 3, minor: 6, patch: 0 };
/** The newest version whose storage is known. */
const NEWEST: Version = { major: 3, minor: 7, patch: 0 };
const STORAGE_VERSION = utf8("storageVersion");

export interface MigrateOptions extends OfflineOptions {
  /** The version of etcd whose storage format is wanted. */
  readonly target: Version;
  /** Sets the version although the directory may hold what that etcd does not know. */
  readonly force: boolean;
}

/** Throws OfflineError when the versions do not allow it, DataDirError when the directory is in use. */
export function migrateDataDir(dataDir: string, options: MigrateOptions, logger: Logger): Promise<void> {
  const directories = dataDirPaths(dataDir);
  const { wal } = directories;
  let isForced = false;
  const onProblem = (problem: string): void => {
    if (!options.force) throw new OfflineError(problem);
    logger.info("normal migrate failed, trying with force", { error: problem });
    isForced = true;
  };
  return withDataDir(dataDir, options, logger, async (path) => {
    const source = openDatabaseFile(path);
    try {
      const current = storageVersionOf(source, options.target);
      const isSame = compareVersions(current, options.target) === 0;
      if (isSame) logger.info("storage version up-to-date", { "storage-version": shortText(current) });
      if (isSame && (current === V3_4 || compareVersions(current, NEWEST) >= 0)) return;
      if (!existsSync(wal))
        throw new OfflineError(
          `there is no log in ${wal}. A member with --wal-dir needs a link to it there meanwhile: ln -s WAL_DIR ${wal}`,
        );
      const problem = isSame ? undefined : await migrationProblem(current, options.target, wal);
      if (problem !== undefined) onProblem(problem);
      // A cluster that was downgraded has the version already, and its log still the entry that had raised it above.
      const lowered = await lowerClusterVersion(directories, source, options.target, onProblem);
      if (isSame && lowered.length === 0) return;
      const value = compareVersions(options.target, V3_6) < 0 ? null : utf8(versionText(options.target));
      const entries = [{ bucket: "meta" as const, key: STORAGE_VERSION, value }, ...lowered];
      await rewriteDatabase(new NodeDisk(), source.records(), path, { entries });
      if (!isForced)
        logger.info("updated storage version", { "new-storage-version": versionText(options.target) });
      else if (value === null) logger.warn("forcefully cleared storage version");
      else logger.warn("forcefully set storage version", { "storage-version": shortText(options.target) });
    } finally {
      source.close();
    }
  });
}

/** The schema that a database has: what it says or, before 3.6, that of 3.5 if it has the term that 3.5 added. */
function storageVersionOf(file: DatabaseFile, target: Version): Version {
  let stored: Version | undefined;
  let hasTerm = false;
  file.scan("meta", (key, value) => {
    const name = utf8Text(key);
    if (name === "storageVersion") stored = parseVersion(utf8Text(value));
    if (name === "term") hasTerm = value.some((byte) => byte !== 0);
  });
  if (stored !== undefined) return stored;
  if (!hasTerm && compareVersions(target, V3_5) < 0) return V3_4;
  if (!hasTerm) throw new OfflineError("missing term information");
  return V3_5;
}

async function migrationProblem(current: Version, target: Version, walDirectory: string) {
  const plan = "cannot create migration plan:";
  if (target.major !== current.major) return `${plan} changing major storage version is not supported`;
  if (compareVersions(target, NEWEST) > 0) {
    const unknown = { ...NEWEST, minor: NEWEST.minor + 1 };
    return `${plan} version "${versionText(unknown)}" is not supported`;
  }
  if (compareVersions(target, current) > 0) return undefined;
  const needed = await versionOfLog(walDirectory);
  if (needed === undefined || compareVersions(target, needed) >= 0) return undefined;
  return `cannot downgrade storage, WAL contains newer entries, as the target version (${versionText(target)}) is lower than the version (${versionText(needed)}) detected from WAL logs`;
}

/** The oldest version that understands the entries behind the last snapshot; undefined when all supported ones do. */
async function versionOfLog(walDirectory: string): Promise<Version | undefined> {
  const disk = new NodeDisk();
  const snapshots = await validSnapshots(disk, walDirectory);
  const start = snapshots.at(-1)?.index ?? 0;
  let needed: Version | undefined;
  await walkWal(disk, walDirectory, ({ type, data }) => {
    if (type !== RecordType.Entry) return;
    const entry = decodeEntry(data, 0, data.length);
    if (entry.type !== EntryType.Normal || entry.index <= start) return;
    const version = versionOfRequest(entry.data);
    if (version !== undefined && (needed === undefined || compareVersions(version, needed) > 0))
      needed = version;
  });
  return needed;
}

/** Only one operation says which version can read it. No other is newer than 3.5. */
function versionOfRequest(data: Uint8Array): Version | undefined {
  const { DowngradeVersionTest: test } = Operation;
  const request = new ParsedRequest();
  parseRequest(data, request);
  if (request.field !== test.field) return undefined;
  return parseVersion(test.decode(data, request.start, request.end).ver);
}

function shortText({ major, minor }: Version): string {
  return `${major}.${minor}`;
}
