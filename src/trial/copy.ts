// The trial's copy of the member's data: a snapshot, to which the archive's replayer applies further entries.

import { Replayer } from "#backup";
import { type Disk, DiskError, errorText } from "#base";
import type { RevisionHash } from "#mvcc";
import { decodeKeyValue, type Entry } from "#proto";
import { readApplied } from "#replica";
import type { State } from "#state";
import {
  BboltBackend,
  CorruptBackendError,
  hasTrailer,
  readBack,
  TRAILER_BYTES,
  withFile,
  writeSnapshot,
} from "#storage";
import { changeOf, type OurRevision } from "./changes.js";
import { MemberError } from "./ports.js";
import { DifferenceFound } from "./report.js";

const HASH_STEP_RECORDS = 10_000;

export class Copy {
  /** The last entry that was applied. */
  index: number;
  term: number;
  /** The revisions since the last `takeRevisions`, still without their changes. */
  private created: OurRevision[] = [];

  private constructor(
    private readonly backend: BboltBackend,
    readonly replayer: Replayer,
  ) {
    const { index, term } = readApplied(backend);
    [this.index, this.term] = [index, term];
  }

  /**
   * Stores a snapshot at `path`, in place of an earlier one, and loads it.
   * @throws DifferenceFound if the snapshot is intact and cannot be loaded
   */
  static async of(
    snapshot: AsyncIterable<Uint8Array>,
    disk: Disk,
    path: string,
    maxLearners: number,
  ): Promise<Copy> {
    await download(snapshot, disk, path);
    let backend: BboltBackend | undefined;
    try {
      // Commits are fsynced, because the member's own fsyncs would otherwise wait behind our dirty pages.
      backend = await BboltBackend.open({ disk, path, inProcess: true });
      return new Copy(backend, new Replayer(backend, undefined, maxLearners));
    } catch (error) {
      await backend?.close();
      if (error instanceof DiskError) throw error;
      const cause = error instanceof CorruptBackendError ? error.detail : errorText(error);
      const description = `etcd-ts cannot load the member's snapshot: ${cause}`;
      throw new DifferenceFound({ subject: "applying", description, afterIndex: 0, foundAtIndex: 0 });
    }
  }

  get state(): State {
    return this.replayer.state;
  }

  get revision(): number {
    return this.replayer.revision;
  }

  get databaseBytes(): number {
    return this.backend.sizeOnDisk();
  }

  apply(entry: Entry): void {
    const before = this.revision;
    this.replayer.apply(entry);
    this.index = entry.index;
    this.term = entry.term;
    for (let revision = before + 1; revision <= this.revision; revision++)
      this.created.push({ revision, index: entry.index, changes: [] });
  }

  /** Reads the new revisions from the database. Call it before a flush, which may compact them. */
  takeRevisions(): OurRevision[] {
    const { created } = this;
    if (created.length === 0) return created;
    this.created = [];
    const first = created[0].revision;
    this.state.store.readEventsFrom(first, (main, _sub, isDelete, record) => {
      const kv = decodeKeyValue(record);
      if (isDelete) kv.modRevision = main;
      const revision = created[main - first];
      if (revision === undefined) return false;
      revision.changes.push(changeOf(kv));
      return true;
    });
    return created;
  }

  /** The lease that a key had before a revision, unless that is compacted. */
  leaseBefore(key: Uint8Array, revision: number): bigint | undefined {
    const record = this.state.store.previousKv(key, revision);
    return record && decodeKeyValue(record).lease;
  }

  /** @param yieldTurn called between the steps */
  async hash(yieldTurn: () => Promise<void>): Promise<RevisionHash> {
    const reader = this.state.store.hashKv(0);
    while (!reader.step(HASH_STEP_RECORDS)) await yieldTurn();
    return reader.result!;
  }

  close(): Promise<void> {
    return this.replayer.close();
  }
}

async function download(snapshot: AsyncIterable<Uint8Array>, disk: Disk, path: string): Promise<void> {
  await disk.remove(path);
  await withFile(disk, path, "wx+", async (file) => {
    const size = await writeSnapshot(file, snapshot);
    await file.datasync();
    if (!hasTrailer(size) || (await readBack(file)) !== undefined)
      throw new MemberError("the snapshot does not match its checksum");
    await file.truncate(size - TRAILER_BYTES);
  });
}
