// Recognizes a --force-new-cluster that was meant for one start and has stayed on. Once the cluster has grown
// again, or has recovered without this member, the flag is rejected, and a supervisor restarts the member in a
// loop while the others take writes. At the first moment at which they are all silent, it would remove them and
// continue without those writes.
//
// The state is the name of an empty file in `member`, so a repeated rejection needs no disk space:
//
//   forced            the last successful start had the flag
//   forced-waiting    a running quorum has rejected the flag, first at the file's modification time
//   forced-rejected   the flag is left over: it was rejected after it had succeeded, or after it had waited too long

import type { Disk } from "#base";

/** A script may retry the flag for this long while it stops the other members, as it could with 0.5.0. */
const RETRY_MS = 5 * 60_000;

export class ForceMark {
  private readonly forced: string;
  private readonly waiting: string;
  private readonly rejected: string;

  constructor(
    private readonly disk: Disk,
    private readonly directory: string,
  ) {
    this.forced = `${directory}/forced`;
    this.waiting = `${directory}/forced-waiting`;
    this.rejected = `${directory}/forced-rejected`;
  }

  isLeftOver(): Promise<boolean> {
    return this.exists(this.rejected);
  }

  isWaiting(): Promise<boolean> {
    return this.exists(this.waiting);
  }

  async onForced(): Promise<void> {
    await this.clear();
    await this.create(this.forced);
  }

  /** @param isByQuorum true if the members that have responded can commit writes without this one */
  async onRejected(isByQuorum: boolean, wallMs: number): Promise<void> {
    if (await this.exists(this.forced)) return this.markLeftOver(this.forced);
    if (!isByQuorum || (await this.isLeftOver())) return;
    const first = await this.disk.stat(this.waiting);
    if (first === undefined) await this.create(this.waiting);
    else if (wallMs - first.modifiedMs >= RETRY_MS) await this.markLeftOver(this.waiting);
  }

  /** To be called at a start without the flag. */
  async clear(): Promise<void> {
    for (const path of [this.forced, this.waiting, this.rejected]) {
      if (!(await this.exists(path))) continue;
      await this.disk.remove(path);
      await this.disk.syncDirectory(this.directory);
    }
  }

  private async create(path: string): Promise<void> {
    await (await this.disk.open(path, "w+")).close();
    await this.disk.syncDirectory(this.directory);
  }

  private async markLeftOver(path: string): Promise<void> {
    await this.disk.rename(path, this.rejected);
    await this.disk.syncDirectory(this.directory);
  }

  private async exists(path: string): Promise<boolean> {
    return (await this.disk.stat(path)) !== undefined;
  }
}
