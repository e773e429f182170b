// Prepares and locks a member's data directory, which has the same layout as etcd's:
//
//   <data-dir>/member/wal      the WAL, unless --wal-dir puts it elsewhere
//   <data-dir>/member/snap     Raft snapshot files and the database
//   <data-dir>/member/.lock    locked while a member is running (disk/process-lock.ts)
//
// Opening it creates what is missing (mode 0700), checks that it is writable, takes the locks, and removes
// what a crash may have left unfinished. Existing permissions are not changed; as in etcd, wider ones only
// cause a warning.
//
// The database file is locked in the same way as etcd locks it, so neither server starts while the other one
// uses the directory. The directories are also pinned, so that the member does not write into others that take
// their place (disk/pinned-directory.ts).

import { type Disk, DiskError, type DiskLock, errorText, type Logger, SILENT, systemReason } from "#base";
import { makeDurableDirectory, parentOf, syncAncestors } from "./disk/directories.js";
import { flockOwner } from "./disk/flock-owner.js";
import { NodeDisk } from "./disk/node-disk.js";
import { listSegments } from "./wal/names.js";

/** Thrown when a data directory cannot be used; the message is etcd's where etcd has one. */
export class DataDirError extends Error {
  override readonly name = "DataDirError";
  /** Another process is using the directory, so a retry can succeed once that has exited. */
  readonly isInUse: boolean;

  constructor(message: string, options: { readonly cause?: unknown; readonly isInUse?: boolean } = {}) {
    super(message, options);
    this.isInUse = options.isInUse === true;
  }
}

export interface DataDirOptions {
  readonly dataDir: string;
  /** Default: `<dataDir>/member/wal`. */
  readonly walDir?: string;
  readonly logger?: Logger;
}

/** An open data directory. */
export class DataDir {
  readonly memberDirectory: string;
  readonly walDirectory: string;
  readonly snapDirectory: string;

  constructor(
    private readonly disk: Disk,
    paths: DataDirPaths,
    /** Whether a WAL exists. If so, the member restarts, whatever its flags say about a new cluster. */
    readonly hasWal: boolean,
    private readonly locks: DiskLock[],
    /** Those that keep the directory `snap`, or a file in it, open. */
    private readonly snapLocks: DiskLock[],
  ) {
    this.memberDirectory = paths.member;
    this.walDirectory = paths.wal;
    this.snapDirectory = paths.snap;
  }

  /** To be called once the WAL is open, because a first start creates its directory only then. */
  pinWal(): Promise<void> {
    return pin(this.disk, this.walDirectory, this.locks);
  }

  /** Allows renaming the directory `snap`. The data directory itself stays locked. */
  async releaseSnap(): Promise<void> {
    for (const lock of this.snapLocks.splice(0)) await lock.release();
  }

  /** Releases the locks. Close the WAL and the backend first. */
  async release(): Promise<void> {
    await this.releaseSnap();
    for (const lock of this.locks.splice(0)) await lock.release();
  }
}

export interface DataDirPaths {
  readonly member: string;
  readonly wal: string;
  readonly snap: string;
}

export function dataDirPaths(dataDir: string, walDir?: string): DataDirPaths {
  const base = dataDir.length > 1 && dataDir.endsWith("/") ? dataDir.slice(0, -1) : dataDir;
  const member = `${base}/member`;
  return { member, wal: walDir ? walDir.replace(/\/+$/, "") : `${member}/wal`, snap: `${member}/snap` };
}

/** The files that speed up a restart (kept-index.ts, leaf-cache.ts). Both contain the names of keys. */
export function restartCachePaths(memberDirectory: string): {
  readonly index: string;
  readonly heads: string;
} {
  return { index: `${memberDirectory}/keys.index`, heads: `${memberDirectory}/keys.heads` };
}

/** Prepares and locks a data directory. Throws DataDirError when that cannot be done. */
export async function openDataDir(disk: Disk, options: DataDirOptions): Promise<DataDir> {
  const { dataDir, logger = SILENT } = options;
  const paths = dataDirPaths(dataDir, options.walDir);
  const existed = await prepare(disk, dataDir, "cannot access data directory", logger);
  await checkContents(disk, dataDir, logger);
  await prepare(disk, paths.member, "cannot access member directory", logger);
  const locks: DiskLock[] = [];
  const snapLocks: DiskLock[] = [];
  try {
    await acquireLocks(disk, dataDir, paths, locks);
    // The entries may exist without being durable, if an earlier start crashed before its fsync.
    await attempt("cannot access data directory", () => disk.syncDirectory(dataDir));
    await prepare(disk, paths.snap, "failed to create snapshot directory", logger);
    await lockDatabase(disk, dataDir, paths, snapLocks);
    // Each directory may be a volume of its own.
    await pin(disk, paths.member, locks);
    await pin(disk, paths.snap, snapLocks);
    const complaint = "cannot write to WAL directory";
    const hasWal = (await attempt(complaint, () => listSegments(disk, paths.wal))).length > 0;
    if (hasWal) await checkWritable(disk, paths.wal, complaint);
    else if (existed)
      for (const path of [paths.snap, paths.wal])
        await attempt("cannot access data directory", () => syncAncestors(disk, path));
    return new DataDir(disk, paths, hasWal, locks, snapLocks);
  } catch (error) {
    for (const lock of [...snapLocks, ...locks]) await lock.release();
    throw error;
  }
}

/** Whether a name in a data directory is that of a restore's temporary file. */
export function isRestoreLeftover(name: string): boolean {
  return /^(restore|member|snapshot)\.tmp-[0-9a-f]{8}$/.test(name);
}

/** Without this check, the member would serve an empty cluster in place of the restored one. */
function checkNoUnfinishedRestore(dataDir: string, names: readonly string[]): void {
  const leftovers = names.filter(isRestoreLeftover);
  if (leftovers.length === 0 || names.includes("member")) return;
  throw new DataDirError(
    `a restore into ${dataDir} has not finished: wait for it, or run it again if it was killed. To start without its data, delete ${leftovers.join(" and ")} there`,
  );
}

/** @param locks receives each lock that is taken, so that the caller can release them after a failure */
async function acquireLocks(
  disk: Disk,
  dataDir: string,
  paths: DataDirPaths,
  locks: DiskLock[],
): Promise<void> {
  const files = [`${paths.member}/.lock`];
  // A WAL outside the data directory needs its own lock, or a second member could use it too.
  if (!paths.wal.startsWith(`${paths.member}/`)) files.push(`${paths.wal}.lock`);
  for (const file of files) {
    const lock = await attempt("cannot access data directory", async () => {
      await makeDurableDirectory(disk, parentOf(file));
      return disk.lock(file, file === files[0] ? undefined : paths.wal);
    });
    if (lock === undefined) throw locked(file === files[0] ? dataDir : paths.wal, "another process");
    locks.push(lock);
  }
}

/** @param locks receives the lock that is taken */
async function lockDatabase(
  disk: Disk,
  dataDir: string,
  { snap, wal }: DataDirPaths,
  locks: DiskLock[],
): Promise<void> {
  if (!(disk instanceof NodeDisk)) return;
  const database = `${snap}/db`;
  const lock = await attempt("cannot access data directory", () => disk.lockDatabase(database));
  if (lock !== undefined) locks.push(lock);
  // The WAL may be elsewhere, and be in use by an etcd with another data directory.
  const segments = (await listSegments(disk, wal)).map(({ name }) => `${wal}/${name}`);
  const owner = await flockOwner(lock === undefined ? [database] : segments);
  if (lock === undefined || owner !== undefined)
    throw locked(dataDir, owner ? `process ${owner}` : "another process");
}

/** @param locks receives the pin */
async function pin(disk: Disk, directory: string, locks: DiskLock[]): Promise<void> {
  if (!(disk instanceof NodeDisk)) return;
  const pinned = await attempt("cannot access data directory", () => disk.pin(directory));
  if (pinned !== undefined) locks.push(pinned);
}

function locked(directory: string, owner: string): DataDirError {
  return new DataDirError(
    `cannot access data directory: ${directory}: fileutil: file already locked: it is in use by ${owner}; one data directory serves one running member`,
    { isInUse: true },
  );
}

/**
 * Creates the directory, or checks the permissions of an existing one, and verifies that it is writable.
 * @returns whether it existed
 */
async function prepare(disk: Disk, path: string, complaint: string, logger: Logger): Promise<boolean> {
  const stat = await attempt(complaint, () => disk.stat(path));
  await attempt(complaint, async () => {
    if (stat === undefined) return makeDurableDirectory(disk, path);
    if (!stat.isDirectory) throw new DiskError("ENOTDIR", "mkdir", path);
    if (stat.mode === 0o700) return;
    logger.warn("check file permission", {
      error: `directory "${path}" exist, but the permission is "${modeText(stat.mode)}". The recommended permission is "drwx------" to prevent possible unprivileged access to the data`,
    });
  });
  await checkWritable(disk, path, complaint);
  return stat !== undefined;
}

async function checkWritable(disk: Disk, path: string, complaint: string): Promise<void> {
  await attempt(complaint, async () => {
    const probe = await disk.open(`${path}/.touch`, "w+");
    await probe.close();
    await disk.remove(probe.path);
  });
}

async function checkContents(disk: Disk, dataDir: string, logger: Logger): Promise<void> {
  const names = await attempt("cannot access data directory", () => disk.list(dataDir));
  checkNoUnfinishedRestore(dataDir, names);
  if (names.includes("member") && names.includes("proxy")) {
    throw new DataDirError("invalid datadir; both member and proxy directories exist");
  }
  for (const name of names) {
    if (name === "member" || name === "proxy") continue;
    logger.warn("found invalid file under data directory", { filename: name, "data-dir": dataDir });
  }
}

async function attempt<T>(complaint: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    const reason = error.code === "ENOLCK" ? errorText(error.cause) : systemReason(error.code);
    throw new DataDirError(`${complaint}: ${error.operation} ${error.path}: ${reason}`, { cause: error });
  }
}

function modeText(mode: number): string {
  let text = "d";
  for (let bit = 8; bit >= 0; bit--) text += (mode >> bit) & 1 ? "rwx"[(8 - bit) % 3] : "-";
  return text;
}
