// The implementation of the `Disk` interface, through which a member accesses files, on the real file system.
// Files are created with mode 0600 and directories with 0700, since they contain values, password hashes and
// tokens.
//
// It uses plain descriptors rather than FileHandle, so that no finalizer can close a WAL file unexpectedly,
// and so that synchronous calls work on the same descriptor. It also avoids fs.promises, which would load ten
// more of Node's modules at startup.

import * as fs from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import {
  type AsyncFile,
  type Disk,
  type DiskFile,
  type DiskLock,
  errorCode,
  type FileStat,
  ifReadable,
  type OpenMode,
  unlessCode,
} from "#base";
import { allocate } from "./allocate.js";
import { lockDatabase } from "./database-lock.js";
import { DirectFile } from "./direct-file.js";
import { honorsDsync } from "./dsync.js";
import { diskSpace } from "./free-space.js";
import { diskError, NodeFile, settle } from "./node-file.js";
import { PinnedDirectory, ReplacedDirectoryError } from "./pinned-directory.js";
import { lockPath } from "./process-lock.js";

const FILE_PERMISSIONS = 0o600;
const DIRECTORY_PERMISSIONS = 0o700;
/** If a crash leaves such a file in the directory of the WAL or the snapshots, every etcd skips or removes it. */
const PROBE_NAME = "tmp-probe.tmp";

const access = promisify(fs.access);
const open = promisify(fs.open);
const mkdir = promisify(fs.mkdir);
const readdir = promisify(fs.readdir);
const statfs = promisify(fs.statfs);
const stat = promisify(fs.stat);
const rename = promisify(fs.rename);
const rm = promisify(fs.rm);

/** Real files. One instance may serve any number of members. */
export class NodeDisk implements Disk {
  private readonly pins = new Set<PinnedDirectory>();

  async open(path: string, mode: OpenMode, permissions = FILE_PERMISSIONS): Promise<DiskFile> {
    await this.checkPins("open", path);
    return new NodeFile(path, await settle("open", path, open(path, mode, permissions)));
  }

  /**
   * Opens a file for writes with O_DIRECT and O_DSYNC. It is an ordinary file instead if the file system lacks
   * the first, or is not known to honor the second.
   */
  async openDirect(path: string): Promise<AsyncFile> {
    const { O_DIRECT, O_DSYNC, O_WRONLY } = fs.constants;
    await this.checkPins("open", path);
    const file = new NodeFile(path, await settle("open", path, open(path, "r+")));
    if (O_DIRECT === undefined || !(await honorsDsync(path))) return file;
    try {
      return new DirectFile(file, new NodeFile(path, await open(path, O_WRONLY | O_DIRECT | O_DSYNC)));
    } catch (error) {
      if (errorCode(error) === "EINVAL") return file;
      await file.close();
      throw diskError(error, "open", path);
    }
  }

  async makeDirectory(path: string, permissions = DIRECTORY_PERMISSIONS): Promise<void> {
    try {
      await mkdir(path, permissions);
    } catch (error) {
      const parent = missingParent(path, error);
      if (parent === undefined) return;
      await this.makeDirectory(parent, permissions);
      await this.makeDirectory(path, permissions);
    }
  }

  async list(path: string): Promise<string[]> {
    const names = await settle("readdir", path, readdir(path));
    return names.sort();
  }

  allocate(path: string, bytes: number): Promise<boolean> {
    return allocate(path, bytes);
  }

  async freeBytes(path: string): Promise<number> {
    return diskSpace(await settle("statfs", path, statfs(path))).freeBytes;
  }

  async checkWritable(directory: string): Promise<void> {
    const path = `${directory}/${PROBE_NAME}`;
    await this.checkPins("open", path);
    const [permitted, space] = await Promise.allSettled([
      access(directory, fs.constants.W_OK),
      statfs(directory),
    ]);
    const hasInodes = space.status === "fulfilled" && (space.value.ffree > 0 || space.value.files === 0);
    if (permitted.status === "fulfilled" && hasInodes) return;
    // Only an attempt is proof: access(2) ignores capabilities, and some file systems always report no free inodes.
    await (await this.open(path, "w+")).close();
    await this.remove(path);
  }

  async stat(path: string): Promise<FileStat | undefined> {
    const found = await settle("stat", path, unlessCode(["ENOENT"], stat(path)));
    if (found === undefined) return undefined;
    return {
      size: found.size,
      mode: found.mode & 0o777,
      isDirectory: found.isDirectory(),
      modifiedMs: found.mtimeMs,
      links: found.nlink,
    };
  }

  async rename(from: string, to: string): Promise<void> {
    await this.checkPins("rename", to);
    await settle("rename", from, process.platform === "win32" ? renameOnWindows(from, to) : rename(from, to));
  }

  async remove(path: string): Promise<void> {
    await this.checkPins("remove", path);
    await settle("remove", path, rm(path, { force: true }));
  }

  async removeTree(path: string): Promise<void> {
    await this.checkPins("remove", path);
    await settle("remove", path, rm(path, { force: true, recursive: true }));
  }

  /** Windows cannot open a directory, and does not need this. Everywhere else, a failure is an error. */
  async syncDirectory(path: string): Promise<void> {
    if (process.platform === "win32") return;
    const directory = new NodeFile(path, await settle("open", path, open(path, "r")));
    await directory.sync().finally(() => directory.close());
  }

  async lock(path: string, guarded?: string): Promise<DiskLock | undefined> {
    return settle("lock", path, lockPath(path, guarded));
  }

  /**
   * Takes the same lock that etcd takes on its database. Returns undefined if another process is writing to
   * it.
   */
  async lockDatabase(path: string): Promise<DiskLock | undefined> {
    return settle("lock", path, lockDatabase(path));
  }

  /**
   * Until the result is released, this instance opens, renames and removes nothing below `directory` if another
   * directory has taken its place. Resolves to undefined if that cannot be detected.
   */
  async pin(directory: string): Promise<DiskLock | undefined> {
    const pinned = await settle("open", directory, PinnedDirectory.open(directory));
    if (pinned === undefined) return undefined;
    this.pins.add(pinned);
    return {
      release: async () => {
        if (this.pins.delete(pinned)) await settle("close", directory, pinned.close());
      },
    };
  }

  private async checkPins(operation: string, path: string): Promise<void> {
    for (const pinned of this.pins) {
      if (path.startsWith(`${pinned.path}/`) && (await settle("stat", pinned.path, pinned.isReplaced())))
        throw new ReplacedDirectoryError(pinned.path, operation, path);
    }
  }
}

/**
 * Interprets a failed mkdir. Returns the parent that must be created first, or undefined if the directory
 * exists.
 * @throws DiskError for any other cause
 */
function missingParent(path: string, error: unknown): string | undefined {
  if (isDirectory(path)) return undefined;
  const parent = dirname(path);
  if (errorCode(error) !== "ENOENT" || parent === path || isDirectory(parent))
    throw diskError(error, "mkdir", path);
  return parent;
}

function isDirectory(path: string): boolean {
  return ifReadable(() => fs.statSync(path).isDirectory()) ?? false;
}

/**
 * Windows cannot replace an open file, such as a database that still serves reads, but it can move one away. A crash
 * between the two steps leaves both files, and neither under the name `to`.
 */
async function renameOnWindows(from: string, to: string): Promise<void> {
  try {
    return await rename(from, to);
  } catch (error) {
    if (errorCode(error) !== "EPERM" || fs.statSync(to, { throwIfNoEntry: false })?.isFile() !== true)
      throw error;
  }
  // The name of a deleted file can stay taken until it is closed.
  const aside = `${to}.replaced-${process.hrtime.bigint()}`;
  await rename(to, aside);
  try {
    await rename(from, to);
  } catch (error) {
    await rename(aside, to);
    throw error;
  }
  await rm(aside);
}
