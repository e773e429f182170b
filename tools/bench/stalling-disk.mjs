// A file system on a loop device that the benchmark's bad-day section can stall. It needs root on Linux.
//
// Freezing the file system itself makes a write wait before it begins. A layered disk has its image on a
// second file system, and freezing that one makes the block device slow instead: the delay is in the I/O
// itself.

import { execFile, execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { promisify } from "node:util";

const MOUNT = 'truncate -s "$2" "$1" && mkfs.ext4 -qF "$1" && mount -o loop "$1" "$0"';
/**
 * A process that waits for a frozen file system cannot be killed, so this shell thaws it whatever happens.
 */
const STALL = 'trap "" HUP INT TERM; fsfreeze --freeze "$0" || exit; sleep "$1"; fsfreeze --unfreeze "$0"';

export class StallingDisk {
  /** @param {string} path where the file system is mounted @param {boolean} isLayered */
  constructor(path, isLayered) {
    this.path = path;
    this.frozenPath = isLayered ? `${path}.lower` : path;
    this.image = `${this.frozenPath}.img`;
    /** The mount points, the uppermost first. @type {string[]} */
    this.mounts = [];
    this.mount(this.frozenPath, this.image, "10G");
    if (isLayered) this.mount(path, `${this.frozenPath}/image`, "8G");
  }

  mount(path, image, size) {
    mkdirSync(path, { recursive: true });
    execFileSync("sh", ["-c", MOUNT, path, image, size]);
    this.mounts.unshift(path);
  }

  /** Completes no writes for this long. */
  async stall(ms) {
    await promisify(execFile)("sh", ["-c", STALL, this.frozenPath, String(ms / 1000)]);
  }

  /** Unmounts it, as soon as no process uses it, and deletes its image. */
  remove() {
    // This fails unless the bench is interrupted during a stall.
    spawnSync("fsfreeze", ["--unfreeze", this.frozenPath], { stdio: "ignore" });
    for (const path of this.mounts.splice(0)) execFileSync("umount", ["--lazy", path]);
    rmSync(this.image, { force: true });
  }
}
