// A disk that can stop taking writes for a while. It is a file system in an image, and the image lies on a
// second file system, in an image too. Freezing the second one holds the writes of the first below its page
// cache, as a disk that hangs does: the process goes on to write, and its syncs wait. Freezing the file
// system of the process itself would stop the process.
//
// Needs root. A process that makes disks has to run in a mount namespace of its own (`unshare --mount`): the
// end of the namespace's last process unmounts them. A process that waits for a frozen file system cannot
// even be killed, so a separate shell freezes it and thaws it again, whatever happens to the test.

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The images have holes where nothing was written. */
const MAKE = `
cd "$1"
mkdir lower disk
truncate -s 3G lower.img
mkfs.ext4 -q -O ^has_journal lower.img
mount -o loop,noatime lower.img lower
truncate -s 2G lower/disk.img
mkfs.ext4 -q lower/disk.img
mount -o loop,noatime lower/disk.img disk`;
const STALL = `
trap "" HUP INT TERM
fsfreeze --freeze "$1"
sleep "$2"
fsfreeze --unfreeze "$1"`;

export class StallableDisk {
  /** Where it is mounted. */
  readonly folder: string;
  private readonly lower: string;

  /** @param folder an empty one for the images */
  constructor(folder: string) {
    this.folder = join(folder, "disk");
    this.lower = join(folder, "lower");
    execFileSync("sh", ["-ec", MAKE, "sh", folder]);
  }

  /** Whether this machine allows such disks. */
  static isPossible(): boolean {
    const folder = mkdtempSync(join(tmpdir(), "etcd-test-disk-"));
    const script = `${MAKE}\nfsfreeze --freeze lower\nfsfreeze --unfreeze lower`;
    try {
      const args = ["--mount", "sh", "-ec", script, "sh", folder];
      return spawnSync("unshare", args, { stdio: "ignore" }).status === 0;
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }

  /** Takes no writes for so long. */
  async stall(ms: number): Promise<void> {
    const args = ["-c", STALL, "sh", this.lower, String(ms / 1000)];
    const shell = spawn("sh", args, { detached: true, stdio: ["ignore", "ignore", "inherit"] });
    const code = await new Promise((resolve, reject) => shell.once("error", reject).once("close", resolve));
    if (code !== 0) throw new Error(`no stall of ${this.lower}: code ${code}`);
  }
}
