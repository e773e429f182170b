// The destinations of the audit log: a private file, or standard output or error. Unlike the ordinary log's
// outputs, they report how much they have written, so that the caller can retry the rest, and a running member
// never opens or closes a file on the main thread.

import { writeSync } from "node:fs";
import { lstat, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { BACKGROUND_CLOCK, type Clock, errorText, type Logger, type Timer, WorkQueue } from "#base";
import { ConfigError } from "#config";
import type { AuditOutput } from "#server";
import type { DataReserve } from "#storage";
import { runAsync, runSync, type Steps } from "./file-steps.js";
import { FileWriter, type Written } from "./file-writer.js";
import type { Rotation } from "./rotated-files.js";
import { streamTo, writeToStream } from "./standard-output.js";

/** The values of --audit-log that are not files, and their file descriptors. */
export const AUDIT_STREAMS: ReadonlyMap<string, 1 | 2> = new Map([
  ["stdout", 1],
  ["-", 1],
  ["stderr", 2],
]);

/** How often a member checks whether its file was deleted or moved, or must be reopened. */
export const CHECK_MS = 5000;

export interface ReopenableOutput extends AuditOutput {
  /** Makes the next write reopen the file, after an external tool has renamed it. */
  reopen(): void;
}

export interface AuditFileOptions {
  /** Undefined if the member does not rotate the file. */
  readonly rotation?: Rotation | undefined;
  /** The free space that the file must leave for the member's data. */
  readonly reserve?: DataReserve | undefined;
  /** Times the checks of an idle file. */
  readonly clock?: Clock;
}

/** @throws ConfigError if the file cannot be opened */
export async function openAuditOutput(
  path: string,
  logger: Logger,
  options: AuditFileOptions = {},
): Promise<ReopenableOutput> {
  const fd = AUDIT_STREAMS.get(path) ?? (await linkedStream(path));
  if (fd !== undefined) return streamOutput(fd);
  const file = new AuditFile(resolve(path), logger, options);
  try {
    await file.open();
  } catch (error) {
    throw new ConfigError(
      `cannot open --audit-log ${path}: ${errorText(error)}. Name a file in a directory that the member's ` +
        "user can write to, or stdout or stderr",
    );
  }
  return file;
}

/**
 * Returns the stream to which a symlink such as /dev/stdout leads. It must not be opened again: that fails for
 * the socket of systemd's journal, and in a file the ordinary log would overwrite the appended lines.
 */
export async function linkedStream(path: string): Promise<1 | 2 | undefined> {
  // Opening the path reports whatever is wrong with it.
  const [link, target] = await Promise.all([lstat(path), stat(path)]).catch(() => []);
  return link?.isSymbolicLink() === true && target !== undefined ? streamTo(target) : undefined;
}

function streamOutput(fd: 1 | 2): ReopenableOutput {
  return {
    write: (lines) => writeToStream(fd, lines),
    writeSync: (lines) => {
      try {
        for (let at = 0; at < lines.length;) at += writeSync(fd, lines, at);
      } catch {
        // The process is exiting. Readers can tell from the missing AuditStop line that lines may be lost.
      }
    },
    close: async () => {},
    reopen: () => {},
  };
}

class AuditFile implements ReopenableOutput {
  deletedAtMs: number | undefined;
  private readonly file: FileWriter;
  private readonly calls = new WorkQueue();
  private readonly reserve: DataReserve | undefined;
  private readonly clock: Clock;
  private timer: Timer | undefined;
  private isClosed = false;

  constructor(path: string, logger: Logger, { rotation, reserve, clock }: AuditFileOptions) {
    this.reserve = reserve;
    this.clock = clock ?? BACKGROUND_CLOCK;
    this.file = new FileWriter(path, {
      rotation,
      isAudit: true,
      warn: (problem) => logger.warn(`audit log: ${problem}`, { path }),
      onDeleted: () => {
        this.deletedAtMs = this.clock.wallTime();
      },
    });
  }

  async open(): Promise<void> {
    await runAsync(this.file.open());
    this.scheduleCheck();
  }

  reopen(): void {
    this.file.mustReopen = true;
  }

  write(lines: Uint8Array): Promise<Written> {
    return this.calls.run(async () => {
      try {
        await runAsync(this.file.prepare(lines.length));
        const { device } = this.file;
        if (device !== undefined) await this.reserve?.check(lines.length, device);
      } catch (error) {
        return { bytes: 0, error };
      }
      return runAsync(this.file.append(lines));
    });
  }

  writeSync(lines: Uint8Array): void {
    runSync(this.file.append(lines));
  }

  close(): Promise<void> {
    this.isClosed = true;
    this.clock.clearTimer(this.timer);
    return this.calls.run(() => runAsync(this.file.sync()).finally(() => runAsync(this.file.close())));
  }

  private scheduleCheck(): void {
    if (this.isClosed) return;
    this.timer = this.clock.setTimer(CHECK_MS, () => {
      const next = (): void => this.scheduleCheck();
      // If the file cannot be replaced, the next write fails in the same way, and reports it. A path that
      // cannot be examined does not affect the open file.
      this.calls.run(() => runAsync(this.check())).then(next, next);
    });
  }

  private *check(): Steps {
    yield* this.file.prepare(0);
    yield* this.file.checkPath();
  }
}
