// Appends lines to a log file, for the ordinary log and for the audit log alike. It rotates the file if that
// is configured, reopens it after an external tool such as logrotate has renamed it, and replaces it if it was
// deleted. As long as there is a file to append to, a failure of any of these is only a warning.

import { constants, type Stats } from "node:fs";
import { dirname } from "node:path";
import { errorCode, errorText } from "#base";
import { copyAccess, NOT_PERMITTED } from "./file-access.js";
import { call, type Steps, unless } from "./file-steps.js";
import { RotatedFiles, type Rotation } from "./rotated-files.js";

const { O_APPEND, O_CREAT, O_EXCL, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
const APPEND_EXISTING = O_WRONLY | O_APPEND | O_NONBLOCK;
export const NEWLINE = 0x0a;
const OTHERS = 0o007;
/** The errors of NFS and FUSE for an open file that another machine has deleted. */
const GONE = ["ESTALE", "ENOENT"];

export interface FileOptions {
  /** Undefined if the member does not rotate the file. */
  readonly rotation: Rotation | undefined;
  /** Keeps the file from users outside its group, and never waits for a named pipe to get a reader. */
  readonly isAudit: boolean;
  /** Receives the problems that do not keep lines from being written. */
  readonly warn: (problem: string) => void;
  /** Called when the file turns out to have been deleted while in use, and until it has been replaced. */
  readonly onDeleted?: () => void;
}

/** After an error, `bytes` counts only the complete lines. */
export interface Written {
  readonly bytes: number;
  readonly error?: unknown;
}

/** Its calls must not overlap, except for an `append` while the process exits. */
export class FileWriter {
  readonly rotated: RotatedFiles | undefined;
  /** Makes `prepare` open the path again. */
  mustReopen = false;
  private fd = -1;
  /** While the file is closed for a rotation, the name that it is to get. */
  private rotatingTo: string | undefined;
  /** The last known status of the open file. */
  private status: Stats | undefined;
  /** The file ends inside a line, after a crash or a failed write. */
  private isTorn = false;
  /** False for a file system that does not count links, and for a file whose deletion was reported. */
  private wasLinked = false;
  /** The file was deleted, but its path still leads to it, because it is mounted by itself. */
  private isStranded = false;
  /** At the last `checkPath`, the path did not lead to the open file. */
  private wasDisplaced = false;
  /** The actions that failed at their last attempt, and were reported then. */
  private readonly failing = new Set<string>();

  constructor(
    private readonly path: string,
    private readonly options: FileOptions,
  ) {
    this.rotated = options.rotation && new RotatedFiles(path, options.rotation, options.warn);
  }

  /** The device of the open file, or undefined if it is not a regular file. */
  get device(): number | undefined {
    return this.status?.isFile() === true ? this.status.dev : undefined;
  }

  /** A new file gets the permissions of the one that was open so far. */
  *open(): Steps {
    const like = this.status?.isFile() === true ? this.status : undefined;
    const fd =
      (yield* unless(["ENOENT"], this.openOrCreate(like))) ?? (yield* this.createWithDirectory(like));
    const previous = this.fd;
    try {
      const found = yield* call("fstat", fd);
      if (this.options.isAudit && found.isFile()) yield* this.makePrivate(fd, found);
      this.isTorn = found.isFile() && found.size > 0 && (yield* endsInsideLine(this.path, found.size));
      this.noteLinks(found);
      this.status = found;
    } catch (error) {
      yield* call("close", fd);
      throw error;
    }
    this.fd = fd;
    this.rotatingTo = undefined;
    this.wasDisplaced = false;
    if (previous >= 0) yield* unless(GONE, call("close", previous));
    this.rotated?.tidy();
  }

  /**
   * Switches to the file to which the next `bytes` belong.
   * @throws the system's error if the file is unusable and cannot be replaced
   */
  *prepare(bytes: number): Steps {
    yield* this.resume();
    try {
      // The size is not cached, because logrotate's copytruncate changes it.
      this.status = yield* call("fstat", this.fd);
    } catch (error) {
      if (GONE.includes(errorCode(error) ?? "")) this.noteDeleted();
      // After other errors the volume may be unmounted, and a new file would be hidden once it is back.
      if (!this.mustReopen) throw error;
      return yield* this.reopen();
    }
    const found = this.status;
    const isDeleted = this.wasLinked && found.nlink === 0;
    if (isDeleted) this.noteDeleted();
    if (this.isStranded) this.options.onDeleted?.();
    // Never rotate a pipe or a device such as /dev/stdout, because a regular file would replace it.
    const { maxBytes = Number.POSITIVE_INFINITY } = this.options.rotation ?? {};
    const isFull = found.isFile() && found.size > 0 && bytes > 0 && found.size + bytes > maxBytes;
    if (isFull && !this.mustReopen) yield* this.attempt("rotate", this.rotate());
    if (!this.mustReopen) return;
    if (isDeleted) yield* this.reopen();
    else yield* this.attempt("reopen", this.reopen());
  }

  /**
   * Reopens the path if it has not led to the open file in two calls in a row. The first call does not suffice,
   * because logrotate may be just about to create the new file.
   */
  *checkPath(): Steps {
    const open = yield* call("fstat", this.fd);
    const named = yield* unless(["ENOENT"], call("stat", this.path));
    // A missing pipe is left to its reader to create.
    const isDisplaced = named === undefined ? open.isFile() : !isSameFile(named, open);
    const isLasting = isDisplaced && this.wasDisplaced;
    this.wasDisplaced = isDisplaced;
    if (!isLasting || this.mustReopen) return;
    this.options.warn(
      "the file was moved, unlinked or replaced without a SIGHUP, so its path is opened again",
    );
    yield* this.attempt("reopen", this.reopen());
  }

  /** Appends whole lines, and never throws. */
  *append(lines: Uint8Array): Steps<Written> {
    let at = 0;
    try {
      yield* this.resume();
      if (this.isTorn) yield* call("write", this.fd, Uint8Array.of(NEWLINE), 0);
      this.isTorn = false;
      while (at < lines.length) at += yield* call("write", this.fd, lines, at);
      return { bytes: at };
    } catch (error) {
      const bytes = wholeLines(lines, at);
      if (bytes < at) yield* this.removeLast(at - bytes);
      return { bytes, error };
    }
  }

  *sync(): Steps {
    if ((yield* call("fstat", this.fd)).isFile()) yield* call("fdatasync", this.fd);
  }

  *close(): Steps {
    const { fd } = this;
    this.fd = -1;
    this.rotatingTo = undefined;
    if (fd >= 0) yield* call("close", fd);
  }

  private *openOrCreate(old: Stats | undefined): Steps<number> {
    const { isAudit, warn } = this.options;
    const flags = O_WRONLY | O_APPEND | O_CREAT | (isAudit ? O_NONBLOCK : 0);
    const mode = isAudit || old !== undefined ? 0o600 : 0o666;
    const fd = old && (yield* unless(["EEXIST"], call("open", this.path, flags | O_EXCL, mode)));
    if (old === undefined || fd === undefined) return yield* call("open", this.path, flags, mode);
    yield* this.attempt("set the permissions of", copyAccess(fd, old, warn));
    return fd;
  }

  private *createWithDirectory(old: Stats | undefined): Steps<number> {
    // As in etcd, the directory of the ordinary log is created only if rotation is enabled.
    if (this.options.isAudit) yield* unless(["EEXIST"], call("mkdir", dirname(this.path), 0o700));
    else if (this.options.rotation !== undefined) yield* makeDirectories(dirname(this.path));
    return yield* this.openOrCreate(old);
  }

  /** The group keeps its permissions, which an operator may have granted to a log shipper. */
  private *makePrivate(fd: number, { mode }: Stats): Steps {
    if ((mode & OTHERS) === 0) return;
    yield* unless(NOT_PERMITTED, call("fchmod", fd, mode & 0o770));
    if (((yield* call("fstat", fd)).mode & OTHERS) !== 0)
      this.options.warn(
        "other users have access to the file, and the member cannot change that: run chmod o=",
      );
  }

  /** Closes the file for the rename, as Windows drives require. It takes lines again until its successor is open. */
  private *rotate(): Steps {
    // A file that cannot be opened again must stay open. If it is missing, another process has renamed it.
    const probe = yield* unless(["ENOENT"], call("open", this.path, APPEND_EXISTING));
    if (probe === undefined) {
      this.mustReopen = true;
      return;
    }
    yield* call("close", probe);
    const [fd, target] = [this.fd, this.rotated!.nextPath()];
    [this.fd, this.rotatingTo] = [-1, target];
    try {
      yield* call("close", fd);
      yield* call("rename", this.path, target);
      this.mustReopen = true;
    } finally {
      yield* this.resume();
    }
  }

  /** Opens the file that a rotation has closed, under whichever name it has now. */
  private *resume(): Steps {
    if (this.rotatingTo === undefined) return;
    const renamed = yield* unless(["ENOENT", "ENAMETOOLONG"], call("open", this.rotatingTo, APPEND_EXISTING));
    this.fd = renamed ?? (yield* this.openOrCreate(this.status));
    this.rotatingTo = undefined;
  }

  /** @param found the file that has just been opened, while `status` still describes the previous one */
  private noteLinks(found: Stats): void {
    const wasStranded = this.isStranded;
    const isSame = this.status !== undefined && isSameFile(found, this.status);
    this.isStranded = isSame && found.nlink === 0 && (this.wasLinked || wasStranded);
    this.wasLinked = found.isFile() && found.nlink > 0;
    if (this.isStranded && !wasStranded)
      this.options.warn(
        "the file was deleted, and cannot be replaced because it is mounted by itself, so new lines are " +
          "lost too. Mount its directory instead",
      );
  }

  private noteDeleted(): void {
    if (this.mustReopen) return;
    this.mustReopen = true;
    this.options.warn("the file was deleted while it was in use, so its lines are lost");
    this.options.onDeleted?.();
  }

  private *reopen(): Steps {
    // It is cleared first, so that a SIGHUP during the call is not lost.
    this.mustReopen = false;
    try {
      yield* this.open();
    } catch (error) {
      this.mustReopen = true;
      throw error;
    }
  }

  /** Warns only once for a series of consecutive failures. */
  private *attempt(action: string, steps: Steps): Steps {
    try {
      yield* steps;
      this.failing.delete(action);
    } catch (error) {
      if (!this.failing.has(action))
        this.options.warn(
          `cannot ${action} the file, so the member keeps appending to it: ${errorText(error)}`,
        );
      this.failing.add(action);
    }
  }

  /** Removes the beginning of a line that did not fit on the disk. */
  private *removeLast(bytes: number): Steps {
    try {
      const { size } = yield* call("fstat", this.fd);
      this.isTorn = size < bytes;
      if (!this.isTorn) yield* call("ftruncate", this.fd, size - bytes);
    } catch {
      // A pipe or an append-only file cannot be truncated, so the next write ends the line instead.
      this.isTorn = true;
    }
  }
}

/** Returns the size of the complete lines among the first `bytes`. */
export function wholeLines(lines: Uint8Array, bytes: number): number {
  return bytes === 0 ? 0 : lines.lastIndexOf(NEWLINE, bytes - 1) + 1;
}

export function isSameFile(a: Stats, b: Stats): boolean {
  return a.dev === b.dev && a.ino === b.ino;
}

/** A file that the member may only write is assumed to end with a newline. */
function* endsInsideLine(path: string, size: number): Steps<boolean> {
  const fd = yield* unless(["EACCES", "ENOENT"], call("open", path, O_RDONLY));
  if (fd === undefined) return false;
  try {
    const last = Uint8Array.of(NEWLINE);
    yield* call("read", fd, last, 0, 1, size - 1);
    return last[0] !== NEWLINE;
  } finally {
    yield* call("close", fd);
  }
}

/** Node's recursive mkdir never returns for some paths, such as those in /proc. */
function* makeDirectories(path: string): Steps {
  try {
    yield* unless(["EEXIST"], call("mkdir", path, 0o777));
  } catch (error) {
    if (errorCode(error) !== "ENOENT" || dirname(path) === path) throw error;
    yield* makeDirectories(dirname(path));
    yield* unless(["EEXIST"], call("mkdir", path, 0o777));
  }
}
