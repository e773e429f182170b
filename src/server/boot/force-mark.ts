// Recognizes a --force-new-cluster that was meant for one start and has stayed on. Once the cluster has grown
// again, or has recovered without this member, the flag is rejected, and a supervisor restarts the member in a
// loop while the others take writes. At the first moment at which they are all silent, it would remove them and
// continue without those writes.
//
// The state is the name of an empty file in `member`, so a repeated rejection needs no disk space:
//
//   forced            the last successful start had the flag, or a running quorum has rejected it once
//   forced-rejected   the same, and the flag has been rejected since

import type { Disk } from "#base";

export class ForceMark {
  private readonly forced: string;
  private readonly rejected: string;

  constructor(
    private readonly disk: Disk,
    private readonly directory: string,
  ) {
    this.forced = `${directory}/forced`;
    this.rejected = `${directory}/forced-rejected`;
  }

  isLeftOver(): Promise<boolean> {
    return this.exists(this.rejected);
  }

  async onForced(): Promise<void> {
    await this.clear();
    await (await this.disk.open(this.forced, "w+")).close();
    await this.disk.syncDirectory(this.directory);
  }

  /** @param isByQuorum true if the members that have responded can commit writes without this one */
  async onRejected(isByQuorum: boolean): Promise<void> {
    if (await this.exists(this.forced)) {
      await this.disk.rename(this.forced, this.rejected);
      await this.disk.syncDirectory(this.directory);
    } else if (isByQuorum && !(await this.isLeftOver())) {
      // One rejection does not count yet, because the operator may stop the others and try again.
      await this.onForced();
    }
  }

  /** To be called at a start without the flag. */
  async clear(): Promise<void> {
    for (const path of [this.forced, this.rejected]) {
      if (!(await this.exists(path))) continue;
      await this.disk.remove(path);
      await this.disk.syncDirectory(this.directory);
    }
  }

  private async exists(path: string): Promise<boolean> {
    return (await this.disk.stat(path)) !== undefined;
  }
}
