// Reads and writes Raft snapshot files, and manages the other files in the snap directory. A file is named
// `<term>-<index>.snap`, both as 16 hex digits, and holds a raftpb.Snapshot with its CRC-32C
// (docs/formats/snap.md). It contains only metadata: on a restart, Raft starts from its index and
// configuration, while the keys are in the database.
//
// A file is written under a temporary name, fsynced and renamed, and only then may the WAL refer to it. At
// startup, the newest file that the WAL refers to is used. An unreadable file is renamed to `*.broken`, and
// the next older one is tried.
//
// `<index>.snap.db` are database snapshots received from the leader. `db.tmp*` are those that are still
// arriving, and unfinished defragmentations. etcd receives snapshots into `tmp*`.

import { crc32c, type Disk, type Logger, SILENT, WireError, WireReader, WireWriter } from "#base";
import { decodeSnapshot, encodeSnapshot, type Snapshot } from "#proto";
import { replaceFile, withFile } from "../disk/whole-file.js";
import { hex16 } from "../wal/names.js";
import type { WalSnapshot } from "../wal/record.js";
import { validSnapshots } from "../wal/scan.js";

/** Thrown for a corrupt snapshot file. */
export class SnapError extends Error {
  override readonly name = "SnapError";
}

export class Snapshotter {
  constructor(
    private readonly disk: Disk,
    readonly directory: string,
    private readonly logger: Logger = SILENT,
  ) {}

  /** The path of the database that was received with the snapshot at `index`. */
  databasePath(index: number): string {
    return `${this.directory}/${hex16(index)}.snap.db`;
  }

  /** The path of that database while it is arriving. Several may arrive at once. */
  temporaryDatabasePath(index: number, nth: number): string {
    return `${this.directory}/db.tmp.${hex16(index)}.${nth}`;
  }

  /** Where a leader spills old entries for lagging members. Startup removes the file, and so does etcd's. */
  get spillPath(): string {
    return `${this.directory}/db.tmp.entries`;
  }

  /** Writes the snapshot's file durably. The empty snapshot (index 0) is not stored. */
  async save(snapshot: Snapshot): Promise<void> {
    if (snapshot.index === 0) return;
    const path = `${this.directory}/${hex16(snapshot.term)}-${hex16(snapshot.index)}.snap`;
    await replaceFile(this.disk, path, encodeSnapFile(snapshot));
  }

  /**
   * Returns the snapshot from which a member with this WAL starts, or undefined if there is none. Usually it
   * is the newest file, and then only the end of the WAL is read.
   */
  async findNewest(walDirectory: string): Promise<Snapshot | undefined> {
    const newest = SNAP_NAME.exec((await this.snapNames()).at(-1) ?? "");
    if (newest === null) return undefined;
    const index = Number.parseInt(newest[2], 16);
    const found = await this.loadNewest(await validSnapshots(this.disk, walDirectory, index));
    if (found?.index === index) return found;
    return this.loadNewest(await validSnapshots(this.disk, walDirectory));
  }

  /** The newest snapshot file that can be read and is one of `valid`; undefined when there is none. */
  async loadNewest(valid: readonly WalSnapshot[]): Promise<Snapshot | undefined> {
    for (const name of (await this.snapNames()).reverse()) {
      const snapshot = await this.load(name);
      if (snapshot === undefined) continue;
      const { index, term } = snapshot;
      if (valid.some((candidate) => candidate.index === index && candidate.term === term)) return snapshot;
    }
    return undefined;
  }

  /** Removes the remains of an interrupted save, defragmentation or transfer. Call it first at startup. */
  async removeLeftovers(): Promise<void> {
    for (const name of await this.disk.list(this.directory)) {
      if (!name.endsWith(".snap.tmp") && !/^(?:db\.)?tmp/.test(name)) continue;
      this.logger.info("found orphaned defragmentation file; deleting", { path: name });
      await this.disk.removeTree(`${this.directory}/${name}`);
    }
  }

  /** Removes received databases with an index below `index`, which were either installed or rejected. */
  async removeOrphanDatabases(index: number): Promise<void> {
    for (const name of await this.disk.list(this.directory)) {
      const match = DATABASE_NAME.exec(name);
      if (match === null || Number.parseInt(match[1], 16) >= index) continue;
      this.logger.info("found orphaned .snap.db file; deleting", { path: name });
      await this.disk.remove(`${this.directory}/${name}`);
    }
  }

  /** Removes the oldest snapshot files until `keep` are left. @returns the names of the removed files */
  async purge(keep: number): Promise<string[]> {
    const snaps = await this.snapNames();
    const surplus = snaps.slice(0, Math.max(0, snaps.length - keep));
    for (const name of surplus) {
      await this.disk.remove(`${this.directory}/${name}`);
      this.logger.info("purged", { path: `${this.directory}/${name}` });
    }
    if (surplus.length > 0) await this.disk.syncDirectory(this.directory);
    return surplus;
  }

  private async snapNames(): Promise<string[]> {
    return (await this.disk.list(this.directory)).filter((name) => SNAP_NAME.test(name));
  }

  /** Returns undefined for a corrupt file, which is renamed to `*.broken`. */
  private async load(name: string): Promise<Snapshot | undefined> {
    const path = `${this.directory}/${name}`;
    try {
      return await readSnapFile(this.disk, path);
    } catch (error) {
      if (!(error instanceof SnapError)) throw error;
      this.logger.warn("failed to read a snap file", { path, error: error.message });
      await this.disk.rename(path, `${path}.broken`);
      await this.disk.syncDirectory(this.directory);
      this.logger.warn("renamed to a broken snap file", { path, "broken-path": `${path}.broken` });
      return undefined;
    }
  }
}

const SNAP_NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/;
const DATABASE_NAME = /^([0-9a-f]{16})\.snap\.db$/;

/** Throws SnapError if the file is corrupt, and DiskError if it cannot be read. */
export function readSnapFile(disk: Disk, path: string): Promise<Snapshot> {
  return withFile(disk, path, "r", async (file) => decodeSnapFile(await file.read(0, await file.size())));
}

export function encodeSnapFile(snapshot: Snapshot): Uint8Array {
  const data = new WireWriter(snapshot.data.length + 256);
  encodeSnapshot(data, snapshot);
  const out = new WireWriter(data.length + 16);
  out.field(0x08, crc32c(0, data.view()));
  out.byte(0x12);
  out.bytes(data.view());
  return out.finish();
}

/** Decodes the content of a snapshot file. The snapshot's data is a view into `bytes`. */
export function decodeSnapFile(bytes: Uint8Array): Snapshot {
  if (bytes.length === 0) throw new SnapError("snap: empty snapshot");
  const r = new WireReader(bytes);
  let crc = 0;
  let data: Uint8Array = new Uint8Array(0);
  try {
    while (!r.done) {
      const tag = r.tag();
      if (tag === 0x08) crc = r.uint64();
      else if (tag === 0x12) data = r.bytes();
      else throw new SnapError(`snap: unexpected field ${tag >>> 3}`);
    }
    if (data.length === 0 || crc === 0) throw new SnapError("snap: empty snapshot");
    if (crc32c(0, data) !== crc) throw new SnapError("snap: crc mismatch");
    return decodeSnapshot(data, 0, data.length);
  } catch (error) {
    if (error instanceof WireError) throw new SnapError(`snap: malformed: ${error.message}`);
    throw error;
  }
}
