// Stores scheduled backups in a directory. Each has the format that `etcdctl snapshot save` writes: a bbolt
// database followed by its SHA-256. A backup gets its final name only after it has been fsynced, read back
// and verified. Members may share a directory, in which case only one of them writes at a time.
//
//   etcd-CLUSTER-TIME.db              a backup (backup-files.ts)
//   etcd-CLUSTER-RUN-MEMBER.partial   a backup that a member is still writing
//
// RUN is random, because another cluster can have the same IDs, and one must never rename the other's file.

import { randomBytes } from "node:crypto";
import { NODE_CLOCK } from "#base";
import type { DatabaseSnapshot, MemberId } from "#proto";
import { type DataReserve, WorkerHost } from "#storage";
import {
  backupName,
  type Claim,
  checkedContentOf,
  type Destination,
  throwIfStopped,
} from "./backup-files.js";
import { Deadlines } from "./store/deadlines.js";
import { type DirectoryEntry, DirectoryStore } from "./store/directory-store.js";
import { type Encoding, PLAIN } from "./store/index.js";

/**
 * A partial file that has not changed for this long, or for one backup interval if that is shorter, was
 * abandoned by a member that crashed.
 */
const ABANDONED_MS = 600_000;

/** The deadline for test-loading a backup, which runs at a low priority. */
const CHECK_MS = 600_000;

type Check = (path: string, bytes: number) => Promise<void>;

export class BackupDirectory implements Destination {
  readonly store: DirectoryStore;
  private readonly deadlines: Deadlines;
  private readonly clusterId: string;
  private readonly partial: string;
  /** Ends the name of every partial file with this member's ID. */
  private readonly ownSuffix: string;
  private readonly startedAtMs = Date.now();
  private readonly abandonedMs: number;

  /**
   * @param check rejects if a file cannot be restored although its checksum is correct. An encoded backup is
   * not checked, because that would need a plain copy of it.
   */
  constructor(
    directory: string,
    clusterId: MemberId,
    memberId: MemberId,
    private readonly check: Check = async () => {},
    intervalMs = ABANDONED_MS,
    private readonly encoding: Encoding = PLAIN,
    reserve?: DataReserve,
  ) {
    this.store = new DirectoryStore(directory, NODE_CLOCK, undefined, reserve);
    this.deadlines = new Deadlines(directory, NODE_CLOCK);
    this.clusterId = clusterId.toString(16);
    this.ownSuffix = `-${memberId.toString(16)}.partial`;
    this.partial = `etcd-${this.clusterId}-${randomBytes(8).toString("hex")}${this.ownSuffix}`;
    this.abandonedMs = Math.min(ABANDONED_MS, intervalMs);
  }

  async write(
    image: DatabaseSnapshot,
    madeAt: number,
    isStopped: () => boolean,
    claim: Claim = async () => true,
  ): Promise<string | undefined> {
    const { store, encoding } = this;
    await this.removeLeftovers();
    return store.withDraft(this.partial, async (draft) => {
      if (await this.isAnotherMemberWriting()) return undefined;
      if (encoding.suffix === "") await store.checkSpace(image.size);
      await draft.markNonEmpty(); // This tells the other members that this one is writing.
      await draft.fill(encoding.encode(checkedContentOf(image, isStopped)));
      await draft.readBack(() => throwIfStopped(isStopped));
      if (encoding.suffix === "")
        await this.deadlines.within(CHECK_MS, () => this.check(draft.path, image.size));
      const name = backupName(this.clusterId, madeAt) + encoding.suffix;
      if (!(await claim(name))) return undefined;
      await draft.commit(store.localPath(name));
      return name;
    });
  }

  close(): void {
    this.store.close();
    this.deadlines.close();
  }

  /** Removes the partial files of this member's earlier runs. */
  private async removeLeftovers(): Promise<void> {
    for (const { name, modifiedMs } of await this.otherPartials())
      if (name.endsWith(this.ownSuffix) && (modifiedMs < this.startedAtMs || this.isAbandoned(modifiedMs)))
        await this.store.delete(name);
  }

  /** Whether another member is writing. If two start together, the one whose file name sorts first wins. */
  private async isAnotherMemberWriting(): Promise<boolean> {
    return (await this.otherPartials()).some(
      ({ name, bytes, modifiedMs }) => !this.isAbandoned(modifiedMs) && (bytes > 0 || name < this.partial),
    );
  }

  private async otherPartials(): Promise<DirectoryEntry[]> {
    const entries = await this.store.list("", `etcd-${this.clusterId}-`);
    return entries.filter(({ name }) => name.endsWith(".partial") && name !== this.partial);
  }

  /** A modification time in the future comes from a clock that was ahead. */
  private isAbandoned(modifiedMs: number): boolean {
    return Math.abs(Date.now() - modifiedMs) > this.abandonedMs;
  }
}

/** Larger databases are not test-loaded, because a second key index would use too much memory. */
const BYTES_MAX = 64 * 1024 * 1024;
const HEAP_MB = 512;

/**
 * Checks a scheduled backup as `etcdutl snapshot verify` would, by loading it the way a starting member does.
 * This runs in a low-priority worker thread. Rejects if a member could not start from the file.
 */
export async function tryToLoad(path: string, bytes: number): Promise<void> {
  if (bytes > BYTES_MAX) return;
  await new WorkerHost("load-worker", path, HEAP_MB).requestOnce("load", path);
}
