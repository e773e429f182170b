// Appends log lines to a file. The file can be reopened after an external tool such as logrotate has renamed
// it, or it can rotate itself if that is configured.
//
// A rotated file gets a timestamp in its name, as in `etcd-2026-12-17T09-30-00.000.log`. Rotated files are
// compressed and deleted in the background. A line that cannot be written is dropped with a process warning,
// because a full log disk must not stop a member.

import {
  close,
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  fstatSync,
  open,
  openSync,
  renameSync,
  write,
  writeSync,
} from "node:fs";
import { readdir, rename, rm } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { createGzip } from "node:zlib";
import { errorCode, errorText } from "#base";
import { ConfigError, orConfigError } from "#config";
import { makeDirectorySync } from "#storage";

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

const writeAsync = promisify(write);
const openAsync = promisify(open);
const closeAsync = promisify(close);

const COMPRESSED = ".gz";

/** A destination for log lines. Each call of `write` receives complete lines, including their newlines. */
export interface LogSink {
  write(line: string): void;
  /** Reopens the files after an external tool has renamed them. */
  reopen?(): void;
  /** Closes the files. */
  close?(): void;
}

export class LogFile implements LogSink {
  private fd: number;
  private size = 0;
  private isFailing = false;
  private isClosed = false;
  private readonly rotated: RotatedFiles | undefined;

  /** @throws the system's error if the file cannot be opened */
  constructor(
    private readonly path: string,
    private readonly rotation?: Rotation,
  ) {
    this.fd = this.open();
    this.rotated = rotation && new RotatedFiles(path, rotation, (error) => this.warn(error));
  }

  write(line: string): void {
    if (this.isClosed) return;
    const bytes = Buffer.from(line);
    try {
      if (this.isFullWith(bytes)) this.rotate(this.rotated!);
      writeSync(this.fd, bytes);
      this.size += bytes.length;
      this.isFailing = false;
    } catch (error) {
      this.warn(error);
    }
  }

  /** Like `write`, but does not block the event loop. No other call may overlap with it. */
  async writeAsync(lines: string): Promise<void> {
    if (this.isClosed) return;
    const bytes = Buffer.from(lines);
    try {
      if (this.isFullWith(bytes)) await this.rotateAsync(this.rotated!);
      await writeAsync(this.fd, bytes);
      this.size += bytes.length;
      this.isFailing = false;
    } catch (error) {
      this.warn(error);
    }
  }

  /** Closes the file. Lines that are written afterwards are dropped. */
  close(): void {
    if (!this.isClosed) closeSync(this.fd);
    this.isClosed = true;
  }

  /** Reopens the path, which starts a new file if the old one was renamed. */
  reopen(): void {
    try {
      const fd = this.open();
      closeSync(this.fd);
      this.fd = fd;
    } catch (error) {
      this.warn(error);
    }
  }

  /** Resolves when the rotated files have been compressed and the old ones deleted. */
  settle(): Promise<void> {
    return this.rotated?.tidying ?? Promise.resolve();
  }

  private open(): number {
    // As in etcd, the directory is created only if rotation is enabled.
    if (this.rotation !== undefined) makeDirectorySync(dirname(this.path), 0o777);
    const fd = openSync(this.path, "a");
    const found = fstatSync(fd);
    // Never rotate a pipe or a device such as /dev/stdout, because a regular file would replace it.
    this.size = found.isFile() ? found.size : Number.NEGATIVE_INFINITY;
    return fd;
  }

  private isFullWith({ length }: Buffer): boolean {
    return this.rotation !== undefined && this.size > 0 && this.size + length > this.rotation.maxBytes;
  }

  private rotate(rotated: RotatedFiles): void {
    if (!existsSync(this.path)) return this.reopen(); // Another process renamed or removed it.
    const renamed = rotated.nextPath();
    renameSync(this.path, renamed);
    this.reopen();
    rotated.tidy(renamed);
  }

  private async rotateAsync(rotated: RotatedFiles): Promise<void> {
    const renamed = rotated.nextPath();
    try {
      await rename(this.path, renamed);
    } catch (error) {
      if (errorCode(error) === "ENOENT") return this.reopen(); // Another process renamed or removed it.
      throw error;
    }
    const old = this.fd;
    this.fd = await openAsync(this.path, "a");
    this.size = 0;
    await closeAsync(old);
    rotated.tidy(renamed);
  }

  /** Warns only once for a series of consecutive failures. */
  private warn(error: unknown): void {
    if (this.isFailing) return;
    this.isFailing = true;
    process.emitWarning(`log file ${this.path}: ${errorText(error)}`);
  }
}

/** Names, compresses and deletes the rotated files of one log. */
export class RotatedFiles {
  /** The queue of compressions and deletions, which run one at a time. */
  tidying: Promise<void> = Promise.resolve();
  private lastMs = 0;

  /** @param mode the permissions of compressed files */
  constructor(
    private readonly path: string,
    private readonly rotation: Rotation,
    private readonly warn: (error: unknown) => void,
    private readonly mode = 0o666,
  ) {}

  /** Returns the name for the file that is rotated now. */
  nextPath(): string {
    // Two rotations in the same millisecond must not get the same name.
    this.lastMs = Math.max(Date.now(), this.lastMs + 1);
    const extension = extname(this.path);
    const stem = this.path.slice(0, this.path.length - extension.length);
    return `${stem}-${timeInName(new Date(this.lastMs), this.rotation.isLocalTime)}${extension}`;
  }

  /** Compresses a rotated file and deletes old ones, in the background. */
  tidy(renamed: string): void {
    const { rotation } = this;
    this.tidying = this.tidying
      .then(() => (rotation.compresses ? compress(renamed, this.mode) : undefined))
      .then(() => this.removeOld(rotation))
      .catch((error: unknown) => this.warn(error));
  }

  private async removeOld({ isLocalTime, maxAgeMs, maxBackups }: Rotation): Promise<void> {
    const rotated = (await this.rotated()).sort((a, b) => b.time.localeCompare(a.time));
    const oldest = timeInName(new Date(Date.now() - maxAgeMs), isLocalTime);
    const isOld = (time: string, i: number): boolean =>
      (maxBackups > 0 && i >= maxBackups) || (maxAgeMs > 0 && time < oldest);
    for (const [i, { path, time }] of rotated.entries()) if (isOld(time, i)) await rm(path);
  }

  private async rotated(): Promise<{ readonly path: string; readonly time: string }[]> {
    const directory = dirname(this.path);
    const extension = extname(this.path);
    const start = `${basename(this.path, extension)}-`;
    const names = await readdir(directory);
    return names.flatMap((name) => {
      const bare = name.endsWith(COMPRESSED) ? name.slice(0, -COMPRESSED.length) : name;
      const time = bare.slice(start.length, bare.length - extension.length);
      const isRotated = bare.startsWith(start) && bare.endsWith(extension) && TIME_IN_NAME.test(time);
      return isRotated ? [{ path: join(directory, name), time }] : [];
    });
  }
}

const TIME_IN_NAME = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/;

function timeInName(time: Date, isLocal: boolean): string {
  const shown = isLocal ? new Date(time.getTime() - time.getTimezoneOffset() * 60_000) : time;
  return shown.toISOString().slice(0, -1).replaceAll(":", "-");
}

async function compress(path: string, mode: number): Promise<void> {
  await pipeline(createReadStream(path), createGzip(), createWriteStream(path + COMPRESSED, { mode }));
  await rm(path);
}

const MEGABYTE = 1024 * 1024;
const DAY_MS = 24 * 60 * 60 * 1000;
const SIZE_MB_DEFAULT = 100;

const KINDS = {
  maxsize: "number",
  maxage: "number",
  maxbackups: "number",
  localtime: "boolean",
  compress: "boolean",
};

/** Parses --log-rotation-config-json. The error messages are etcd's. */
export function parseRotation(json: string): Rotation {
  // As in Go's JSON decoder, field names are case-insensitive, and null is the same as an absent field.
  const entries = Object.entries(parsed(json)).map(([name, value]) => [
    name.toLowerCase(),
    value ?? undefined,
  ]);
  const given = Object.fromEntries(entries) as Record<string, unknown>;
  for (const [name, kind] of Object.entries(KINDS)) {
    const value = given[name];
    const isRight =
      value === undefined || (typeof value === kind && (kind === "boolean" || Number.isInteger(value)));
    if (!isRight)
      throw new ConfigError(
        `invalid log rotation config: ${name} must be a ${kind}, not ${JSON.stringify(value)}`,
      );
  }
  const number = (name: string): number => Number(given[name] ?? 0);
  return {
    maxBytes: (number("maxsize") || SIZE_MB_DEFAULT) * MEGABYTE,
    maxAgeMs: number("maxage") * DAY_MS,
    maxBackups: number("maxbackups"),
    isLocalTime: given.localtime === true,
    compresses: given.compress === true,
  };
}

/** The name of the log output for systemd's journal. */
export const JOURNAL = "systemd/journal";
const STREAMS = ["default", "stderr", "stdout", JOURNAL];

/** Returns the outputs that are files. */
export function logFiles(logOutputs: readonly string[]): readonly string[] {
  return logOutputs.filter((output) => !STREAMS.includes(output));
}

/** @throws ConfigError unless exactly one output is a file, which rotation requires */
export function checkRotated(logOutputs: readonly string[]): void {
  if (logFiles(logOutputs).length === 1) return;
  throw new ConfigError("--log-outputs requires a single file path when --log-rotate-config-json is defined");
}

function parsed(json: string): Record<string, unknown> {
  const value: unknown = orConfigError(
    () => JSON.parse(json),
    (error) => `improperly formatted log rotation config: ${errorText(error)}`,
  );
  if (typeof value === "object" && value !== null && !Array.isArray(value))
    return value as Record<string, unknown>;
  throw new ConfigError(`invalid log rotation config: an object is expected, not ${json}`);
}
