// The empty file `member/removed`, by which a member remembers that a peer has told it of its removal. Its own
// log never gets that entry, so a quorum of former members would otherwise serve again whenever that peer is down.

import type { Disk } from "#base";

export class RemovalMark {
  readonly path: string;
  isSet = false;

  constructor(
    private readonly disk: Disk,
    private readonly directory: string,
  ) {
    this.path = `${directory}/removed`;
  }

  async load(): Promise<void> {
    this.isSet = (await this.disk.stat(this.path)) !== undefined;
  }

  async set(): Promise<void> {
    this.isSet = true;
    await (await this.disk.open(this.path, "w+")).close();
    await this.disk.syncDirectory(this.directory);
  }

  async clear(): Promise<void> {
    if (!this.isSet) return;
    await this.disk.remove(this.path);
    await this.disk.syncDirectory(this.directory);
    this.isSet = false;
  }
}
