// Stores scheduled backups in a directory. Each has the format that `etcdctl snapshot save` writes: a bbolt
// database followed by its SHA-256. A backup gets its final name only after it has been fsynced, read back
// and verified. Members may share a directory, in which case only one of them writes at a time.
//
//   etcd-CLUSTER-TIME.db             a backup (backup-files.ts)
//   etcd-CLUSTER-MEMBER.partial      a backup that a member is still writing

import { readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { errorCode } from "#base";
import type { DatabaseSnapshot, MemberId } from "#proto";
import { NodeDisk, readBack, TRAILER_BYTES, WorkerHost, workerFile, writeLong } from "#storage";
import { type Backup, backupName, contentOf, listBackups, STOPPING } from "./backup-files.js";

/**
 * A partial file that has not changed for this long, or for one backup interval if that is shorter, was
 * abandoned by a member that crashed.
 */
const ABANDONED_MS = 600_000;

type Check = (path: string, bytes: number) => Promise<void>;

export class BackupDirectory {
  private readonly clusterId: string;
  private readonly partial: string;
  private readonly abandonedMs: number;

  /** @param check rejects if a file cannot be restored although its checksum is correct */
  constructor(
    private readonly directory: string,
    clusterId: MemberId,
    memberId: MemberId,
    private readonly check: Check = async () => {},
    intervalMs = ABANDONED_MS,
  ) {
    this.clusterId = clusterId.toString(16);
    this.partial = `etcd-${this.clusterId}-${memberId.toString(16)}.partial`;
    this.abandonedMs = Math.min(ABANDONED_MS, intervalMs);
  }

  /** Returns the backups of this cluster, newest first. */
  async list(): Promise<Backup[]> {
    return (await listBackups(this.directory)).filter(({ clusterId }) => clusterId === this.clusterId);
  }

  /**
   * Writes a backup.
   * @param isStopped is polled before each chunk; true aborts the backup
   * @returns the name of the backup, or undefined if another member is writing one
   */
  async write(
    image: DatabaseSnapshot,
    madeAt: number,
    isStopped: () => boolean,
  ): Promise<string | undefined> {
    const partial = join(this.directory, this.partial);
    const disk = new NodeDisk();
    // Another user of a shared directory may have left a symlink under this name, which must not be followed.
    await disk.remove(partial);
    const file = await disk.open(partial, "wx+");
    try {
      if (await this.isAnotherMemberWriting()) return undefined;
      await file.truncate(1); // A non-empty file tells the other members that this one is writing.
      const throwIfStopped = (): void => {
        if (isStopped()) throw new Error(STOPPING);
      };
      const bytes =
        (await writeLong(file, abortable(throwIfStopped, contentOf(image)), () => true)) - TRAILER_BYTES;
      if (bytes !== image.size) throw new Error(`the backup ends after ${bytes} of ${image.size} bytes`);
      await file.sync();
      if ((await readBack(file, throwIfStopped)) !== undefined)
        throw new Error("the backup failed its checksum when it was read back: check the disk");
      await this.check(partial, image.size);
      const name = backupName(this.clusterId, madeAt);
      await rename(partial, join(this.directory, name));
      await disk.syncDirectory(this.directory);
      return name;
    } finally {
      await file.close();
      await rm(partial, { force: true });
    }
  }

  delete(name: string): Promise<void> {
    return rm(join(this.directory, name), { force: true });
  }

  /** Whether another member is writing. If two start together, the one whose file name sorts first wins. */
  private async isAnotherMemberWriting(): Promise<boolean> {
    for (const name of await readdir(this.directory)) {
      if (!name.startsWith(`etcd-${this.clusterId}-`) || !name.endsWith(".partial") || name === this.partial)
        continue;
      const found = await stat(join(this.directory, name)).catch((error: unknown) => {
        if (errorCode(error) !== "ENOENT") throw error; // The other member has just finished.
      });
      // A modification time in the future comes from a clock that was ahead.
      if (found === undefined || Math.abs(Date.now() - found.mtimeMs) > this.abandonedMs) continue;
      if (found.size > 0 || name < this.partial) return true;
    }
    return false;
  }
}

/** Passes the chunks through, and calls `throwIfStopped` before each. */
async function* abortable(
  throwIfStopped: () => void,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    throwIfStopped();
    yield chunk;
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
  const thread = new WorkerHost(workerFile("load-worker"), path, undefined, HEAP_MB);
  try {
    await thread.request("load", path);
  } finally {
    await thread.terminate();
  }
}
