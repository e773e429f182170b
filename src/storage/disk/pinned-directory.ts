// Detects that the path of a directory has come to lead to another one, as when a volume is mounted late, or
// when an operator moves a data directory away and restores a backup in its place. A running member opens,
// renames and removes files by name, and would do that among the other data.
//
// The directory is kept open, so that its inode number cannot be reused.

import * as fs from "node:fs";
import { promisify } from "node:util";
import { DiskError, unlessCode } from "#base";

const open = promisify(fs.open);
const close = promisify(fs.close);
const stat = promisify(fs.stat);
const fstat = promisify(fs.fstat);

export class ReplacedDirectoryError extends DiskError {
  constructor(directory: string, operation: string, path: string) {
    super("ESTALE", operation, path);
    this.message =
      `${operation} ${path}: ${directory} was replaced or mounted over while this member was running. The member leaves the files ` +
      "that are there now unchanged; its own data, with every write that it has acknowledged, is in the former directory";
  }
}

export class PinnedDirectory {
  private constructor(
    readonly path: string,
    private readonly fd: number,
  ) {}

  /** Resolves to undefined if the directory is missing, or if its file system has no stable inode numbers. */
  static async open(path: string): Promise<PinnedDirectory | undefined> {
    // Windows cannot open a directory, and does not rename one that contains open files.
    if (process.platform === "win32") return undefined;
    const fd = await unlessCode(["ENOENT"], open(path, "r"));
    if (fd === undefined) return undefined;
    const pinned = new PinnedDirectory(path, fd);
    let isStable = false;
    try {
      isStable = !(await pinned.isReplaced());
    } finally {
      if (!isStable) await pinned.close();
    }
    return isStable ? pinned : undefined;
  }

  /** A directory that is merely gone has not been replaced: nothing can be written at its path. */
  async isReplaced(): Promise<boolean> {
    const [own, named] = await Promise.all([
      fstat(this.fd, { bigint: true }),
      unlessCode(["ENOENT"], stat(this.path, { bigint: true })),
    ]);
    return named !== undefined && (named.ino !== own.ino || named.dev !== own.dev);
  }

  close(): Promise<void> {
    return close(this.fd);
  }
}
