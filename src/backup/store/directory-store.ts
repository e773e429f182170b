// Implements BackupStore on a directory, which several members may share. A file is written under a hidden
// temporary name, and renamed when it is complete (draft.ts). Every system call has a deadline, and none runs
// on the event loop (directory-calls.ts).

import { randomUUID } from "node:crypto";
import type { Stats } from "node:fs";
import { type FileHandle, mkdir, open, readdir, rmdir, stat, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Clock, type Disk, errorCode, errorText, NODE_CLOCK, systemReason, unlessCode } from "#base";
import { type DataReserve, NodeDisk } from "#storage";
import { Deadlines } from "./deadlines.js";
import { DirectoryCalls } from "./directory-calls.js";
import { Draft, syncParent } from "./draft.js";
import { shareWithGroup } from "./group-access.js";
import {
  BackupFileError,
  type BackupStore,
  byName,
  type Chunks,
  directoryPrefix,
  type StoreEntry,
} from "./store.js";

const READ_BYTES = 1 << 20;
const DIRECTORY_PERMISSIONS = 0o700;
const DRAFT_NAME = /^\.etcd-[0-9a-f-]{36}\.partial$/;

/** A draft that has not changed for this long was left by a member that crashed. */
const ABANDONED_MS = 3_600_000;

export interface DirectoryEntry extends StoreEntry {
  /** In milliseconds since the Unix epoch. */
  readonly modifiedMs: number;
}

export class DirectoryStore implements BackupStore {
  private readonly deadlines: Deadlines;
  private readonly calls: DirectoryCalls;

  /** @param disk opens the files that are written; tests inject faults through it */
  constructor(
    readonly location: string,
    clock: Clock = NODE_CLOCK,
    private readonly disk: Disk = new NodeDisk(),
    private readonly reserve?: DataReserve,
  ) {
    this.deadlines = new Deadlines(location, clock);
    this.calls = new DirectoryCalls(location, this.deadlines);
  }

  async list(directory: string, prefix = ""): Promise<DirectoryEntry[]> {
    const entries: DirectoryEntry[] = [];
    for (const last of await this.namesIn(directory)) {
      if (!last.startsWith(prefix) || DRAFT_NAME.test(last)) continue;
      const name = directoryPrefix(directory) + last;
      const found = await this.stat(name);
      if (found === undefined) continue; // Another member has just deleted or renamed it.
      const isDirectory = found.isDirectory();
      entries.push({ name, bytes: isDirectory ? 0 : found.size, isDirectory, modifiedMs: found.mtimeMs });
    }
    return entries.sort(byName);
  }

  async write(name: string, content: Chunks): Promise<number> {
    const path = this.localPath(name);
    for (const directory of parentsOf(name)) await this.makeDirectory(directory);
    return this.withDraft(join(dirname(name), `.etcd-${randomUUID()}.partial`), async (draft) => {
      const bytes = await draft.fill(content);
      await draft.commit(path);
      return bytes;
    });
  }

  /** Creates an empty file under a temporary name, and removes it again unless `use` commits it. */
  async withDraft<T>(name: string, use: (draft: Draft) => Promise<T>): Promise<T> {
    const checkSpace = async (bytes: number): Promise<void> => this.reserve?.check(bytes);
    const draft = new Draft(this.localPath(name), this.disk, this.calls, checkSpace);
    try {
      await draft.create();
      await this.calls.run(() => shareWithGroup(this.location, draft.path));
      return await use(draft);
    } finally {
      await draft.discard();
    }
  }

  /** Rejects if a file of this size would use the space that is reserved for the member's data. */
  checkSpace(bytes: number): Promise<void> {
    return this.calls.run(async () => this.reserve?.check(bytes));
  }

  async *read(name: string): AsyncGenerator<Uint8Array, void> {
    const path = this.localPath(name);
    let opening: Promise<FileHandle> | undefined;
    try {
      const file = await this.calls.run(() => {
        opening = open(path, "r");
        return opening;
      });
      const memory = Buffer.allocUnsafe(READ_BYTES);
      for (;;) {
        const { bytesRead } = await this.calls.run(() => file.read(memory, 0, READ_BYTES, null));
        if (bytesRead === 0) return;
        yield Buffer.from(memory.subarray(0, bytesRead));
      }
    } catch (error) {
      const code = errorCode(error);
      throw new BackupFileError(
        path,
        code === undefined ? errorText(error) : systemReason(code),
        error,
        code,
      );
    } finally {
      if (opening !== undefined) await this.calls.cleanUp(async () => (await opening)?.close());
    }
  }

  async delete(name: string): Promise<void> {
    await this.unlink(name);
    for (const directory of parentsOf(name).reverse()) if (!(await this.removeIfEmpty(directory))) return;
  }

  /** @throws Error if the name leads out of the directory */
  localPath(name: string): string {
    if (name.split("/").includes(".."))
      throw new Error(`${JSON.stringify(name)} is not the name of a file in ${this.location}`);
    return name === "" ? this.location : join(this.location, name);
  }

  close(): void {
    this.deadlines.close();
  }

  private async namesIn(directory: string): Promise<string[]> {
    try {
      return await this.calls.run(() => readdir(this.localPath(directory)));
    } catch (error) {
      if (directory === "" || errorCode(error) !== "ENOENT") throw error;
      await this.calls.run(() => stat(this.location));
      return [];
    }
  }

  /** Returns undefined for a missing file, and for a symbolic link that leads nowhere. */
  private stat(name: string): Promise<Stats | undefined> {
    return this.calls.run(() => unlessCode(["ENOENT", "ELOOP", "ENOTDIR"], stat(this.localPath(name))));
  }

  /** Node's `rm` would report EPERM as "not a directory". */
  private unlink(name: string): Promise<void> {
    return this.calls.run(() => unlessCode(["ENOENT"], unlink(this.localPath(name))));
  }

  /** The parent is fsynced even if the directory exists, because its creator may have crashed before that. */
  private makeDirectory(name: string): Promise<void> {
    const path = this.localPath(name);
    return this.calls.run(async () => {
      await unlessCode(["EEXIST"], mkdir(path, DIRECTORY_PERMISSIONS));
      await shareWithGroup(this.location, path);
      await syncParent(this.disk, path);
    });
  }

  /** Removes a subdirectory that contains nothing but abandoned drafts. Returns false if it contains more. */
  private async removeIfEmpty(directory: string): Promise<boolean> {
    const names = await this.namesIn(directory);
    if (!names.every((name) => DRAFT_NAME.test(name))) return false;
    for (const name of names.map((last) => `${directory}/${last}`)) {
      const found = await this.stat(name);
      if (found !== undefined && this.deadlines.clock.wallTime() - found.mtimeMs < ABANDONED_MS) return false;
      await this.unlink(name);
    }
    // Another member may have removed the directory or added a file, and it may be a mount point or a symlink.
    const expected = ["ENOENT", "ENOTEMPTY", "EEXIST", "EBUSY", "ENOTDIR"];
    await this.calls.run(() => unlessCode(expected, rmdir(this.localPath(directory))));
    return true;
  }
}

/** Returns "a" and "a/b" for "a/b/c". */
function parentsOf(name: string): string[] {
  const parts = name.split("/");
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join("/"));
}
