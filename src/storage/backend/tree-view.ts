// A view of the database file: the pages of one transaction, which stay as they are until the view is closed. The hash of all records is
// made in a thread of its own where the file is a real one.

import type { Disk, DiskFile } from "#base";
import type { DatabaseImage } from "#proto";
import { imageOf } from "../bbolt/image.js";
import { saveHeads } from "../bbolt/leaf-heads.js";
import { type TreePin, TreeReader } from "../bbolt/tree-reader.js";
import type { BackendView } from "./backend.js";
import { type HashRequest, type HeadsRequest, hashOf } from "./tree-hash.js";
import { readInThread } from "./worker-host.js";

export class TreeView implements BackendView {
  private isClosed = false;

  /** @param source stays open until `release` is called, once */
  constructor(
    private readonly source: DiskFile,
    private readonly pin: TreePin,
    private readonly release: () => Promise<void>,
  ) {}

  async exportImage(): Promise<DatabaseImage> {
    const { pages, pageSize } = this.pin.state;
    return { size: pages * pageSize, chunks: imageOf(this.source, this.pin) };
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
    const request: HeadsRequest = { path: source.path, descriptor, state, target: path };
    await readInThread("heads", path, request, signal);
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await this.release();
  }
}
