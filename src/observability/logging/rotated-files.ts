// Manages the rotated files of one log. Each gets a timestamp in its name, as in
// `etcd-2026-12-17T09-30-00.000.log`, and they are compressed and deleted in the background.

import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { CLOCK_SKEW_MS, errorText, isInFuture } from "#base";
import { copyAccess } from "./file-access.js";
import { runAsync } from "./file-steps.js";

export interface Rotation {
  /** The file is rotated before a write that would make it larger than this. */
  readonly maxBytes: number;
  /** Rotated files are deleted if they are older than `maxAgeMs` or beyond `maxBackups`. 0 means no limit. */
  readonly maxAgeMs: number;
  readonly maxBackups: number;
  /** Uses local time instead of UTC in the names of rotated files. */
  readonly isLocalTime: boolean;
  readonly compresses: boolean;
}

interface RotatedFile {
  readonly path: string;
  readonly time: string;
  readonly kind: "plain" | "draft" | "compressed";
}

const COMPRESSED = ".gz";
/** The name of an unfinished compressed copy. Its random part keeps two processes from sharing one. */
const DRAFT = /^\.(.+)\.[0-9a-f]{8}\.partial$/;

export class RotatedFiles {
  /** The queue of compressions and deletions, which run one at a time. */
  tidying: Promise<void> = Promise.resolve();
  private lastMs = 0;
  /** The name of the last rotated file, which receives lines until its successor is open. */
  private stillOpen: string | undefined;

  constructor(
    private readonly path: string,
    private readonly rotation: Rotation,
    private readonly warn: (problem: string) => void,
  ) {}

  /** Returns the name for the file that is rotated now. */
  nextPath(): string {
    // Two rotations in the same millisecond must not get the same name. But a clock that was ahead must not
    // date all later files.
    const nowMs = Date.now();
    this.lastMs = isInFuture(this.lastMs, nowMs) ? nowMs : Math.max(nowMs, this.lastMs + 1);
    const extension = extname(this.path);
    const stem = this.path.slice(0, this.path.length - extension.length);
    const next = `${stem}-${timeInName(new Date(this.lastMs), this.rotation.isLocalTime)}${extension}`;
    this.stillOpen = basename(next);
    return next;
  }

  /**
   * Deletes old rotated files and compresses the others, in the background. That includes those which an earlier
   * process has left. Call it only when no rotated file is open any more.
   */
  tidy(): void {
    this.stillOpen = undefined;
    const { compresses, maxAgeMs, maxBackups } = this.rotation;
    if (maxAgeMs > 0 || maxBackups > 0) this.enqueue("delete old rotated files", () => this.removeOld());
    if (compresses) this.enqueue("compress a rotated file", () => this.compressAll());
  }

  private enqueue(action: string, work: () => Promise<void>): void {
    this.tidying = this.tidying
      .then(work)
      .catch((error: unknown) => this.warn(`cannot ${action}: ${errorText(error)}`));
  }

  private async removeOld(): Promise<void> {
    const { isLocalTime, maxAgeMs, maxBackups } = this.rotation;
    // Files that are dated in the future are of unknown age. Counted as the newest, they would displace all others.
    const latest = timeInName(new Date(Date.now() + CLOCK_SKEW_MS), isLocalTime);
    const files = (await this.rotated()).filter(({ time }) => time <= latest);
    // A file and its compressed copy count as one.
    const times = [...new Set(files.map(({ time }) => time))];
    const oldest = timeInName(new Date(Math.max(0, Date.now() - maxAgeMs)), isLocalTime);
    const isOld = (time: string): boolean =>
      (maxBackups > 0 && times.indexOf(time) >= maxBackups) || (maxAgeMs > 0 && time < oldest);
    for (const { path, time } of files) if (isOld(time)) await rm(path, { force: true });
  }

  private async compressAll(): Promise<void> {
    const files = await this.rotated();
    for (const { path, kind } of files) if (kind === "draft") await rm(path, { force: true });
    for (const { path, kind } of files) if (kind === "plain") await compress(path, this.warn);
  }

  /** Returns the files that are no longer written to, newest first. Symlinks are left alone. */
  private async rotated(): Promise<RotatedFile[]> {
    const directory = dirname(this.path);
    const extension = extname(this.path);
    const start = `${basename(this.path, extension)}-`;
    const entries = await readdir(directory, { withFileTypes: true });
    const files = entries.flatMap((entry): RotatedFile[] => {
      const { name } = entry;
      const drafted = DRAFT.exec(name)?.[1];
      const bare = drafted ?? (name.endsWith(COMPRESSED) ? name.slice(0, -COMPRESSED.length) : name);
      const time = bare.slice(start.length, bare.length - extension.length);
      const isRotated = bare.startsWith(start) && bare.endsWith(extension) && TIME_IN_NAME.test(time);
      if (!isRotated || !entry.isFile() || name === this.stillOpen) return [];
      const kind = drafted !== undefined ? "draft" : bare === name ? "plain" : "compressed";
      return [{ path: join(directory, name), time, kind }];
    });
    return files.sort((a, b) => b.time.localeCompare(a.time));
  }
}

const TIME_IN_NAME = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/;

function timeInName(time: Date, isLocal: boolean): string {
  const shown = isLocal ? new Date(time.getTime() - time.getTimezoneOffset() * 60_000) : time;
  return shown.toISOString().slice(0, -1).replaceAll(":", "-");
}

/** If it fails or the process ends, the uncompressed file is kept, and no shipper sees a truncated copy. */
async function compress(path: string, warn: (problem: string) => void): Promise<void> {
  const draft = join(dirname(path), `.${basename(path)}.${randomBytes(4).toString("hex")}.partial`);
  const file = await open(draft, "wx", 0o600);
  try {
    await runAsync(copyAccess(file.fd, await stat(path), warn));
    // With a function as the last stage, a failed write would be reported as "The operation was aborted".
    const copy = new Writable({
      write: (chunk: Uint8Array, _, done) => file.appendFile(chunk).then(() => done(), done),
    });
    await pipeline(createReadStream(path), createGzip(), copy);
    await file.datasync();
    await file.close();
    await rename(draft, path + COMPRESSED);
  } catch (error) {
    await file.close().finally(() => rm(draft, { force: true }));
    throw error;
  }
  await rm(path, { force: true });
}
