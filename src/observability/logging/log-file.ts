// A log file: appended to, opened again on request (an outer program has renamed it), and rotated by itself if that is configured.
//
// A rotated file gets the time into its name, `etcd-2026-12-17T09-30-00.000.log`. Old ones are compressed and removed beside the
// work of the member. A line that cannot be written is lost, with a warning of the process: a full disk for logs must not end a member.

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
  /** A line that would make the file longer begins a new one. */
  readonly maxBytes: number;
  /** Rotated files older than this, or beyond this number, are removed; 0: none. */
  readonly maxAgeMs: number;
  readonly maxBackups: number;
  /** Names the time of rotated files by the local clock, not in UTC. */
  readonly isLocalTime: boolean;
  readonly compresses: boolean;
}

const writeAsync = promisify(write);
const openAsync = promisify(open);
const closeAsync = promisify(close);

const COMPRESSED = ".gz";

/** Where lines go. Each call of `write` gets whole lines with their newlines. */
export interface LogSink {
  write(line: string): void;
  /** Opens files again, which an outer program has renamed. */
  reopen?(): void;
  /** Lets go of files. */
  close?(): void;
}

export class LogFile implements LogSink {
  private fd: number;
  private size = 0;
  private isFailing = false;
  private isClosed = false;
  /** Work on rotated files, one at a time. */
  private tidying: Promise<void> = Promise.resolve();

  /** Throws the system's error when the file cannot be opened. */
  constructor(
    private readonly path: string,
    private readonly rotation?: Rotation,
  ) {
    this.fd = this.open();
  }

  write(line: string): void {
    if (this.isClosed) return;
    const bytes = Buffer.from(line);
    try {
      if (this.isFullWith(bytes)) this.rotate(this.rotation!);
      writeSync(this.fd, bytes);
      this.size += bytes.length;
      this.isFailing = false;
    } catch (error) {
      this.warn(error);
    }
  }

  /** As `write`, without blocking the event loop. No other call may overlap with it. */
  async writeAsync(lines: string): Promise<void> {
    if (this.isClosed) return;
    const bytes = Buffer.from(lines);
    try {
      if (this.isFullWith(bytes)) await this.rotateAsync(this.rotation!);
      await writeAsync(this.fd, bytes);
      this.size += bytes.length;
      this.isFailing = false;
    } catch (error) {
      this.warn(error);
    }
  }

  /** What is written later is lost. */
  close(): void {
    if (!this.isClosed) closeSync(this.fd);
    this.isClosed = true;
  }

  /** Goes on in a new file if this one was renamed. */
  reopen(): void {
    try {
      const fd = this.open();
      closeSync(this.fd);
      this.fd = fd;
    } catch (error) {
      this.warn(error);
    }
  }

  /** Resolves when rotated files are compressed, and the superfluous ones removed. */
  settle(): Promise<void> {
    return this.tidying;
  }

  private open(): number {
    // As in etcd, only a log that rotates makes its folder.
    if (this.rotation !== undefined) makeDirectorySync(dirname(this.path), 0o777);
    const fd = openSync(this.path, "a");
    const found = fstatSync(fd);
    // A pipe or a device, such as /dev/stdout, is never rotated: the file of the next lines would take its place.
    this.size = found.isFile() ? found.size : Number.NEGATIVE_INFINITY;
    return fd;
  }

  private isFullWith({ length }: Buffer): boolean {
    return this.rotation !== undefined && this.size > 0 && this.size + length > this.rotation.maxBytes;
  }

  private rotate(rotation: Rotation): void {
    if (!existsSync(this.path)) return this.reopen(); // another program has renamed or removed it
    const renamed = this.rotatedPath(rotation);
    renameSync(this.path, renamed);
    this.reopen();
    this.tidy(renamed, rotation);
  }

  private async rotateAsync(rotation: Rotation): Promise<void> {
    const renamed = this.rotatedPath(rotation);
    try {
      await rename(this.path, renamed);
    } catch (error) {
      if (errorCode(error) === "ENOENT") return this.reopen(); // another program has renamed or removed it
      throw error;
    }
    const old = this.fd;
    this.fd = await openAsync(this.path, "a");
    this.size = 0;
    await closeAsync(old);
    this.tidy(renamed, rotation);
  }

  private rotatedPath({ isLocalTime }: Rotation): string {
    const extension = extname(this.path);
    const stem = this.path.slice(0, this.path.length - extension.length);
    return `${stem}-${timeInName(new Date(), isLocalTime)}${extension}`;
  }

  private tidy(renamed: string, rotation: Rotation): void {
    this.tidying = this.tidying
      .then(() => (rotation.compresses ? compress(renamed) : undefined))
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
    const folder = dirname(this.path);
    const extension = extname(this.path);
    const start = `${basename(this.path, extension)}-`;
    const names = await readdir(folder);
    return names.flatMap((name) => {
      const bare = name.endsWith(COMPRESSED) ? name.slice(0, -COMPRESSED.length) : name;
      const time = bare.slice(start.length, bare.length - extension.length);
      const isRotated = bare.startsWith(start) && bare.endsWith(extension) && TIME_IN_NAME.test(time);
      return isRotated ? [{ path: join(folder, name), time }] : [];
    });
  }

  /** Once for each run of failures. */
  private warn(error: unknown): void {
    if (this.isFailing) return;
    this.isFailing = true;
    process.emitWarning(`log file ${this.path}: ${errorText(error)}`);
  }
}

const TIME_IN_NAME = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/;

function timeInName(time: Date, isLocal: boolean): string {
  const shown = isLocal ? new Date(time.getTime() - time.getTimezoneOffset() * 60_000) : time;
  return shown.toISOString().slice(0, -1).replaceAll(":", "-");
}

async function compress(path: string): Promise<void> {
  await pipeline(createReadStream(path), createGzip(), createWriteStream(path + COMPRESSED));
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

/** Reads --log-rotation-config-json. Refusals are in etcd's words. */
export function parseRotation(json: string): Rotation {
  // As in every JSON that Go reads, the case of a name does not matter, and null is as good as nothing.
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

/** The output that is systemd's journal. */
export const JOURNAL = "systemd/journal";
const STREAMS = ["default", "stderr", "stdout", JOURNAL];

/** The outputs that are files. */
export function logFiles(logOutputs: readonly string[]): readonly string[] {
  return logOutputs.filter((output) => !STREAMS.includes(output));
}

/** Rotation needs one file to rotate. */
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
