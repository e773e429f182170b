// The file `member/auto-join.json`, which ties a member ID to one data directory, and the procedure that moves
// outdated data aside. Both survive a crash at any step: the file is replaced atomically, and a move is
// recorded in it before it begins.

import { assert, type Disk, type Logger, utf8 } from "#base";
import { ConfigError, dataDirOf, type EtcdConfig } from "#config";
import type { MemberId } from "#proto";
import {
  type DataDirPaths,
  dataDirPaths,
  isWalFile,
  openDataDir,
  parentOf,
  readText,
  replaceFile,
} from "#storage";
import { HistoryFile } from "../history/history-file.js";
import { type HistoryRecord, UPGRADED } from "../history/record.js";
import { arrayOf, decode, encode, flag, id, objectOf, orElse, text } from "../json.js";
import { type Address, type Founder, founders, type Listed, listed, urls } from "./report.js";

const NAME = "auto-join.json";
const ASIDE_PREFIX = "outdated-";
/** The files in `member` that are not data. */
const BOOKKEEPING: ReadonlySet<string> = new Set([".lock", NAME, `${NAME}.tmp`]);

export interface JoinRecord {
  /** The random ID that identifies this data directory while it is empty. */
  readonly reservedId: MemberId;
  /** Empty unless this directory took part in the bootstrap. */
  readonly founders: readonly Founder[];
  /** True once this directory has accepted its addition to a running cluster. */
  readonly wasAdded: boolean;
  readonly hasSeenCluster: boolean;
  /** The name of the directory into which the data is being moved, or empty. */
  readonly movingTo: string;
  /** The name and address with which this directory entered its cluster. Null if that is not known. */
  readonly owner: Listed | null;
  /** The members of the cluster that has stopped this one. The next start polls them before it serves. */
  readonly rivals: readonly Address[];
}

const readRecord = objectOf<JoinRecord>({
  reservedId: id,
  founders,
  wasAdded: flag,
  hasSeenCluster: flag,
  movingTo: text,
  owner: orElse(listed, null),
  rivals: orElse(arrayOf(objectOf({ peerUrls: urls })), []),
});

export class JoinFile {
  private readonly paths: DataDirPaths;
  private readonly path: string;

  constructor(
    private readonly disk: Disk,
    private readonly config: Pick<EtcdConfig, "name" | "dataDir" | "walDir">,
    private readonly logger: Logger,
  ) {
    this.paths = dataDirPaths(dataDirOf(config), config.walDir);
    this.path = `${this.paths.member}/${NAME}`;
  }

  /** Returns undefined if there is no file. @throws ConfigError if it is corrupt */
  async read(): Promise<JoinRecord | undefined> {
    const json = await readText(this.disk, this.path);
    if (json === undefined) return undefined;
    const record = decode(json, readRecord);
    if (record !== undefined) return record;
    throw new ConfigError(`${this.path} is corrupt. Remedy: delete that file, which holds no keys`);
  }

  /** The caller holds the lock of the data directory. */
  write(record: JoinRecord): Promise<void> {
    return replaceFile(this.disk, this.path, utf8(`${encode(record)}\n`));
  }

  /** Returns what the directory knows about the history of the data with these IDs, if anything. */
  async claimOf(clusterId: bigint, memberId: MemberId): Promise<HistoryRecord | null> {
    const stored = await new HistoryFile(this.disk, this.paths, this.logger).read();
    if (stored === "unreadable") return null;
    // Like a running member, it must not be taken for a member of a cluster that was bootstrapped later.
    if (stored === "missing")
      return { clusterId, memberId, directory: UPGRADED, base: "", history: null, directories: [] };
    return stored.clusterId === clusterId && stored.memberId === memberId ? stored : null;
  }

  /** Returns an unused name for `JoinRecord.movingTo`. */
  async asideName(wallTimeMs: number): Promise<string> {
    for (let time = wallTimeMs; ; time += 1000) {
      const name = ASIDE_PREFIX + new Date(time).toISOString().replace(/[-:]|\.\d+/g, "");
      if ((await this.disk.stat(`${this.paths.member}/${name}`)) === undefined) return name;
    }
  }

  /** Moves the WAL and the database to `record.movingTo`, or completes such a move. The files must be closed. */
  async moveAside(record: JoinRecord): Promise<JoinRecord> {
    assert(record.movingTo !== "", "the data is moved aside without a destination");
    const { disk, config } = this;
    const { member } = this.paths;
    const aside = `${member}/${record.movingTo}`;
    const dataDir = await openDataDir(disk, { dataDir: dataDirOf(config), walDir: config.walDir });
    try {
      await this.write(record);
      await disk.makeDirectory(aside, 0o700);
      await disk.syncDirectory(member);
      await dataDir.releaseSnap();
      for (const name of await this.dataNames()) await this.move(`${member}/${name}`, `${aside}/${name}`);
      await this.moveWal(record.movingTo);
      const moved = { ...record, movingTo: "" };
      await this.write(moved);
      this.logger.warn("auto-join: moved the outdated data aside; delete it when you no longer need it", {
        path: aside,
      });
      return moved;
    } finally {
      await dataDir.release();
    }
  }

  /**
   * Removes what a start without data has created, because a restore requires an empty data directory. The
   * caller has verified that the database is empty. If there is anything else, nothing is removed.
   */
  async removeUnused(): Promise<void> {
    const { disk } = this;
    const { member, snap } = this.paths;
    const names = (await disk.list(member)).filter((name) => !BOOKKEEPING.has(name));
    if (names.join() === "snap" && (await disk.list(snap)).join() === "db") await disk.removeTree(member);
  }

  /** A --wal-dir stays where it is, because it may be a mount point or a link to another disk. */
  private async moveWal(asideName: string): Promise<void> {
    const { disk } = this;
    const { wal } = this.paths;
    // Without the flag, the WAL has been moved with the other files.
    if ((await disk.stat(wal)) === undefined) return;
    await disk.makeDirectory(`${wal}/${asideName}`, 0o700);
    await disk.syncDirectory(wal);
    for (const name of (await disk.list(wal)).filter(isWalFile))
      await this.move(`${wal}/${name}`, `${wal}/${asideName}/${name}`);
  }

  private async dataNames(): Promise<string[]> {
    const { member, wal } = this.paths;
    const isWalDir = (name: string): boolean => Boolean(this.config.walDir) && `${member}/${name}` === wal;
    const names = await this.disk.list(member);
    return names.filter(
      (name) => !BOOKKEEPING.has(name) && !name.startsWith(ASIDE_PREFIX) && !isWalDir(name),
    );
  }

  private async move(from: string, to: string): Promise<void> {
    const { disk } = this;
    // If the target exists, an interrupted move has got this far, and opening the data directory has created
    // an empty source again.
    if ((await disk.stat(from)) !== undefined && (await disk.stat(to)) === undefined)
      await disk.rename(from, to);
    for (const path of [to, from]) await disk.syncDirectory(parentOf(path));
  }
}
