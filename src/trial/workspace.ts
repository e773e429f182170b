// The private directory for a trial's copy of the data. It is removed when the trial ends, however the
// process exits, except by SIGKILL or a power failure.
//
// A later trial removes what those leave, but only with proof. The directory must belong to this user and
// contain a marker that names the directory's own inode, so a copy or a look-alike does not qualify. The
// marker must not be locked, so its trial has ended. Even then only the files that a trial writes are removed.

import * as fs from "node:fs";
import { join } from "node:path";
import { type DiskLock, errorCode, errorText } from "#base";
import { NodeDisk } from "#storage";

const PREFIX = "etcd-trial-";
const MARKER = "owner";
/** The marker is last, so that an interrupted removal can be finished later. */
const FILES = ["db", "db.new", MARKER];

export class Workspace {
  private constructor(
    readonly directory: string,
    private readonly lock: DiskLock | undefined,
  ) {
    process.on("exit", this.removeFiles);
  }

  /** @param say receives a sentence about each directory of an earlier trial */
  static async create(parent: string, say: (text: string) => void): Promise<Workspace> {
    for (const name of fs.readdirSync(parent).filter((one) => one.startsWith(PREFIX))) {
      const directory = join(parent, name);
      try {
        if (await removeIfAbandoned(directory)) say(`removed ${directory}, which a killed trial had left`);
      } catch (error) {
        say(`${directory} was not removed: ${errorText(error)}`);
      }
    }
    const directory = fs.mkdtempSync(join(parent, PREFIX));
    try {
      // The marker proves nothing until it has its text, and by then it is locked.
      const lock = await new NodeDisk().lock(join(directory, MARKER));
      fs.writeFileSync(join(directory, MARKER), markerOf(directory), { flush: true });
      return new Workspace(directory, lock);
    } catch (error) {
      remove(directory);
      throw error;
    }
  }

  async close(): Promise<void> {
    process.removeListener("exit", this.removeFiles);
    this.removeFiles();
    await this.lock?.release();
  }

  private readonly removeFiles = (): void =>
    fs.rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
}

function markerOf(directory: string): string {
  const { ino } = fs.statSync(directory, { bigint: true });
  return `etcdctl trial created the directory with inode ${ino} for its copy of a cluster's data.\n`;
}

async function removeIfAbandoned(directory: string): Promise<boolean> {
  const stats = fs.lstatSync(directory, { throwIfNoEntry: false });
  if (stats?.isDirectory() !== true || stats.uid !== process.geteuid?.()) return false;
  const marker = join(directory, MARKER);
  const isMarked = fs.lstatSync(marker, { throwIfNoEntry: false })?.isFile() === true;
  if ((stats.mode & 0o077) !== 0 || !isMarked || fs.readFileSync(marker, "utf8") !== markerOf(directory))
    throw new Error("nothing proves that a trial created it");
  const lock = await new NodeDisk().lock(marker);
  if (lock === undefined) return false;
  try {
    remove(directory);
    return true;
  } catch (error) {
    throw errorCode(error) === "ENOTEMPTY" ? new Error("its copy is gone, but it has other files") : error;
  } finally {
    await lock.release();
  }
}

function remove(directory: string): void {
  for (const name of FILES) fs.rmSync(join(directory, name), { force: true });
  fs.rmdirSync(directory);
}
