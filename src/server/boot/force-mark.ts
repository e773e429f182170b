// Makes --force-new-cluster act once. A flag that has stayed in the settings would otherwise remove the other
// members at the first start at which they are all silent, and continue without their writes. The same holds for
// a flag that never succeeded, because the cluster has recovered without this member, if a supervisor restarts the
// member in a loop.
//
// The state is the name of an empty file in `member`, so a repeated rejection needs no disk space:
//
//   forced            the flag has acted, and is ignored until a start without it
//   forced-waiting    a running quorum has rejected the flag, first at the file's modification time
//   forced-rejected   the flag is left over: a quorum has rejected it for too long

import type { Disk } from "#base";

/** A script may retry the flag for this long while it stops the other members. */
const RETRY_MS = 5 * 60_000;

export class ForceMark {
  /** Exists once the flag has acted. */
  readonly forced: string;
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

  hasActed(): Promise<boolean> {
    return this.exists(this.forced);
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
    if (!isByQuorum || (await this.isLeftOver())) return;
    const first = await this.disk.stat(this.waiting);
    if (first === undefined) await this.create(this.waiting);
    else if (wallMs - first.modifiedMs >= RETRY_MS) await this.markLeftOver();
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

  private async markLeftOver(): Promise<void> {
    await this.disk.rename(this.waiting, this.rejected);
    await this.disk.syncDirectory(this.directory);
  }

  private async exists(path: string): Promise<boolean> {
    return (await this.disk.stat(path)) !== undefined;
  }
}
