// Finds out whether the cluster can rely on this member's disk. `etcdctl endpoint health`, `etcdctl doctor`, the
// strict check of membership changes and leader placement all ask here, before they put more weight on a member.
//
// A member that still acknowledges writes can be about to fail: its WAL is preallocated, and files that are open
// keep working after they were deleted. So the check also asks the file systems. It reads no file.

import { errorText, isFullDisk, LimitedLog, withDeadline } from "#base";
import type { Environment } from "#config";
import { type Replica, WAL_HUNG_MS } from "#replica";
import { FREE_BYTES_MIN } from "./limits.js";
import type { FullDisk } from "./tasks/full-disk.js";

/**
 * - hung: a write, or the check itself, has not completed in time
 * - lost files: a file or directory that the member needs was deleted, moved, replaced or made read-only
 * - full: space or inodes are lacking
 */
export type DiskFault = "hung" | "lost files" | "full";

export class DiskCheck {
  /** Concurrent checks share one inspection, so that a hung disk does not use up the threads. */
  private inspecting: Promise<DiskFault | "sound"> | undefined;
  private readonly log: LimitedLog;

  constructor(
    private readonly replica: Pick<Replica, "origin" | "health">,
    private readonly fullDisk: Pick<FullDisk, "problem">,
    private readonly environment: Pick<Environment, "clock" | "logger">,
  ) {
    this.log = new LimitedLog(environment.logger, environment.clock);
  }

  /** Resolves to the worst fault, or to undefined if there is none. */
  async fault(): Promise<DiskFault | undefined> {
    const [takesWrites, found] = await Promise.all([
      this.replica.health.probeDisk(),
      withDeadline(this.inspection(), this.environment.clock, WAL_HUNG_MS),
    ]);
    if (!takesWrites || found === undefined) return "hung";
    if (found !== "sound") return found;
    return this.fullDisk.problem === undefined ? undefined : "full";
  }

  /** Unlike `fault`, this writes nothing, so it can be called regularly. It waits for as long as the disk hangs. */
  async hasLostFiles(): Promise<boolean> {
    return (await this.inspection()) === "lost files";
  }

  private inspection(): Promise<DiskFault | "sound"> {
    this.inspecting ??= this.inspect().finally(() => {
      this.inspecting = undefined;
    });
    return this.inspecting;
  }

  private async inspect(): Promise<DiskFault | "sound"> {
    const { backend, disk, snapshotter, wal } = this.replica.origin;
    const directories = [wal.directory, snapshotter.directory];
    const [checks, hasSpace] = await Promise.all([
      Promise.allSettled([
        wal.checkInPlace(),
        backend.checkInPlace(),
        ...directories.map((directory) => disk.checkWritable?.(directory)),
      ]),
      Promise.all(directories.map((directory) => this.hasSpace(directory))),
    ]);
    const errors = checks.flatMap((check): unknown[] => (check.status === "rejected" ? [check.reason] : []));
    if (errors.length === 0) return hasSpace.includes(false) ? "full" : "sound";
    this.log.warn("this member has lost files, or cannot create new ones", () => ({
      error: errors.map((error) => errorText(error)).join("; "),
    }));
    return errors.every(isFullDisk) ? "full" : "lost files";
  }

  /** Some file systems that work do not report their free space. */
  private async hasSpace(directory: string): Promise<boolean> {
    try {
      return (await this.replica.origin.disk.freeBytes(directory)) >= FREE_BYTES_MIN;
    } catch (error) {
      this.log.warn("failed to measure the free disk space", () => ({ error: errorText(error) }));
      return true;
    }
  }
}
