// A consistent view of the database file, for snapshots, backups and hashes. It pins the pages of one
// transaction, which are not overwritten until the view is closed. For a real file, hashing runs in a worker
// thread.

import type { Disk, DiskFile } from "#base";
import type { DatabaseSnapshot } from "#proto";
import { saveHeads } from "../bbolt/leaf-heads.js";
import { snapshotOf } from "../bbolt/snapshot.js";
import { type TreePin, TreeReader } from "../bbolt/tree-reader.js";
import { openForPass } from "../disk/uncached-file.js";
import type { BackendView } from "./backend.js";
import { type HashRequest, type HeadsRequest, hashOf } from "./tree-hash.js";
import { readInThread } from "./worker-host.js";

export class TreeView implements BackendView {
  private isClosed = false;

  /**
   * @param source stays open until `release` is called, which happens once
   * @param isReceived the file comes from another member, so all of its leaves are new to `saveHeads`
   */
  constructor(
    private readonly source: DiskFile,
    private readonly pin: TreePin,
    private readonly release: () => Promise<void>,
    private readonly isReceived = false,
  ) {}

  async exportSnapshot(): Promise<DatabaseSnapshot> {
    const { pages, pageSize } = this.pin.state;
    return { size: pages * pageSize, chunks: this.chunks() };
  }

  private async *chunks(): AsyncGenerator<Uint8Array> {
    const uncached = await openForPass(this.source);
    try {
      yield* snapshotOf(uncached ?? this.source, this.pin);
    } finally {
      await uncached?.close();
    }
  }

  async hash(): Promise<number> {
    const { source, pin } = this;
    const { path, descriptor } = source;
    if (descriptor === undefined) return hashOf(new TreeReader(source, pin));
    const request: HashRequest = { path, descriptor, pin };
    return (await readInThread("hash", path, request)) as number;
  }

  async saveHeads(disk: Disk, path: string, signal?: AbortSignal): Promise<void> {
    const { source } = this;
    const { state } = this.pin;
    const { descriptor } = source;
    if (descriptor === undefined) return saveHeads(source, state, disk, path);
    const request: HeadsRequest = {
      path: source.path,
      descriptor,
      state,
      target: path,
      readsAll: this.isReceived,
    };
    await readInThread("heads", path, request, signal);
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await this.release();
  }
}
