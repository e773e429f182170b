// A folder of backups. Each is what `etcdctl snapshot save` writes: the database as a bbolt file, and its SHA-256 behind it. A backup has its
// name only after it was read back and is on the disk. Members may share a folder; one of them writes at a time.
//
//   etcd-CLUSTER-TIME.db             a backup (backup-files.ts)
//   etcd-CLUSTER-MEMBER.partial      what a member is writing

import { readdir, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { errorCode } from "#base";
import type { DatabaseImage, MemberId } from "#proto";
import { NodeDisk, readBack, TRAILER_BYTES, WorkerHost, workerFile, writeLong } from "#storage";
import { type Backup, backupName, contentOf, listBackups, STOPPING } from "./backup-files.js";

/** A member that has written nothing for so long has ended in the middle; with shorter intervals, for one interval. */
const ABANDONED_MS = 600_000;

type Check = (path: string, bytes: number) => Promise<void>;

export class BackupFolder {
  private readonly clusterId: string;
  private readonly partial: string;
  private readonly abandonedMs: number;

  /** @param check rejects for a file that is whole and useless all the same */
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

  /** The backups of this cluster, the newest first. */
  async list(): Promise<Backup[]> {
    return (await listBackups(this.directory)).filter(({ clusterId }) => clusterId === this.clusterId);
  }

  /** @param isStopped asked again and again; true breaks the writing off
   *  @returns the name of the backup; undefined when another member is writing one */
  async write(image: DatabaseImage, madeAt: number, isStopped: () => boolean): Promise<string | undefined> {
    const partial = join(this.directory, this.partial);
    const disk = new NodeDisk();
    // Others who write to a shared directory may have left a link under this name, which must not be followed.
    await disk.remove(partial);
    const file = await disk.open(partial, "wx+");
    try {
      if (await this.isTaken()) return undefined;
      await file.truncate(1); // tells the others that this member goes on
      const goOn = (): void => {
        if (isStopped()) throw new Error(STOPPING);
      };
      const bytes = (await writeLong(file, asking(goOn, contentOf(image)), () => true)) - TRAILER_BYTES;
      if (bytes !== image.size) throw new Error(`the backup ends after ${bytes} of ${image.size} bytes`);
      await file.sync();
      if ((await readBack(file, goOn)) !== undefined)
        throw new Error("the backup that was written reads differently: check the disk");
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

  /** Whether another member is writing. Of two that begin together the one whose file comes first goes on. */
  private async isTaken(): Promise<boolean> {
    for (const name of await readdir(this.directory)) {
      if (!name.startsWith(`etcd-${this.clusterId}-`) || !name.endsWith(".partial") || name === this.partial)
        continue;
      const found = await stat(join(this.directory, name)).catch((error: unknown) => {
        if (errorCode(error) !== "ENOENT") throw error; // it has just been finished
      });
      // One from the future was begun while a clock was ahead.
      if (found === undefined || Math.abs(Date.now() - found.mtimeMs) > this.abandonedMs) continue;
      if (found.size > 0 || name < this.partial) return true;
    }
    return false;
  }
}

/** The same chunks. @param goOn is called before each, and may throw */
async function* asking(goOn: () => void, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    goOn();
    yield chunk;
  }
}

/** A larger database is not loaded: the index of its keys would take too much memory beside the member's own. */
const BYTES_MAX = 64 * 1024 * 1024;
const HEAP_MB = 512;

/** The check of `etcdutl snapshot verify` for scheduled backups: the file is loaded as a member does when it starts, in a thread that gives way
 *  to requests. Rejects when a member could not start on it. */
export async function tryToLoad(path: string, bytes: number): Promise<void> {
  if (bytes > BYTES_MAX) return;
  const thread = new WorkerHost(workerFile("load-worker"), path, undefined, HEAP_MB);
  try {
    await thread.request("load", path);
  } finally {
    await thread.terminate();
  }
}
