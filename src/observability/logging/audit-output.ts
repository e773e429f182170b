// The destinations of the audit log: a private file, or standard output or error. Unlike the ordinary log's
// outputs, they report how much they have written, so that the caller can retry the rest, and a running member
// never opens or closes a file on the main thread.

import { constants, writeSync } from "node:fs";
import { type FileHandle, mkdir, open, rename } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { errorCode, errorText, sleep } from "#base";
import { ConfigError } from "#config";
import { BACKGROUND_CLOCK } from "#rpc";
import type { AuditOutput } from "#server";
import type { DataReserve } from "./data-reserve.js";
import { RotatedFiles, type Rotation } from "./log-file.js";
import { RETRY_MS, writeToStream } from "./standard-output.js";

type Written = Awaited<ReturnType<AuditOutput["write"]>>;

const NEWLINE = 0x0a;
/** With O_NONBLOCK, opening a named pipe without a reader fails instead of blocking. */
const FLAGS = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NONBLOCK;

export interface ReopenableOutput extends AuditOutput {
  /** Makes the next write reopen the file, after an external tool has renamed it. */
  reopen(): void;
}

/** @throws ConfigError if the file cannot be opened */
export async function openAuditOutput(
  path: string,
  rotation?: Rotation,
  reserve?: DataReserve,
): Promise<ReopenableOutput> {
  if (path === "stdout" || path === "stderr") return streamOutput(path === "stdout" ? 1 : 2);
  const file = new AuditFile(resolve(path), rotation, reserve);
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

function streamOutput(fd: 1 | 2): ReopenableOutput {
  return {
    write: async (lines) => {
      const { bytes, error } = await writeToStream(fd, lines);
      return { bytes: wholeLines(lines, bytes), error };
    },
    writeSync: (lines) => writeAtExit(fd, lines),
    close: async () => {},
    reopen: () => {},
  };
}

class AuditFile implements ReopenableOutput {
  private handle: FileHandle | undefined;
  /** Negative for a pipe or a device, which is never rotated. */
  private size = 0;
  private mustReopen = false;
  /** The file ends inside a line, after a crash or a failed write. */
  private isTorn = false;
  private readonly rotated: RotatedFiles | undefined;

  constructor(
    private readonly path: string,
    private readonly rotation: Rotation | undefined,
    private readonly reserve: DataReserve | undefined,
  ) {
    const warn = (error: unknown): void => process.emitWarning(`audit log ${path}: ${errorText(error)}`);
    this.rotated = rotation && new RotatedFiles(path, rotation, warn, 0o600);
  }

  async open(): Promise<FileHandle> {
    const handle = await open(this.path, FLAGS, 0o600).catch(async (error: unknown) => {
      if (errorCode(error) !== "ENOENT") throw error;
      await mkdir(dirname(this.path), 0o700);
      return open(this.path, FLAGS, 0o600);
    });
    try {
      const found = await handle.stat();
      // The group keeps its permissions, which an operator may have granted to a log shipper.
      if (found.isFile() && (found.mode & 0o007) !== 0) await handle.chmod(found.mode & 0o770);
      this.size = found.isFile() ? found.size : Number.NEGATIVE_INFINITY;
      this.isTorn = this.size > 0 && (await lastByteOf(this.path, this.size)) !== NEWLINE;
    } catch (error) {
      await handle.close();
      throw error;
    }
    this.handle = handle;
    return handle;
  }

  reopen(): void {
    this.mustReopen = true;
  }

  async write(lines: Uint8Array): Promise<Written> {
    let at = 0;
    try {
      const handle = await this.handleFor(lines.length);
      await this.reserve?.check(lines.length);
      if (this.isTorn) this.size += await writeSome(handle, Uint8Array.of(NEWLINE), 0);
      this.isTorn = false;
      while (at < lines.length) at += await writeSome(handle, lines, at);
      this.size += at;
      return { bytes: at };
    } catch (error) {
      const bytes = wholeLines(lines, at);
      this.size += bytes;
      if (bytes < at) await this.removeLast(at - bytes);
      return { bytes, error };
    }
  }

  writeSync(lines: Uint8Array): void {
    if (this.handle !== undefined) writeAtExit(this.handle.fd, lines);
  }

  async close(): Promise<void> {
    try {
      if (this.size > 0) await this.handle?.datasync();
    } finally {
      await this.closeHandle();
    }
  }

  private async handleFor(bytes: number): Promise<FileHandle> {
    const { rotation, rotated } = this;
    if (this.mustReopen) {
      this.mustReopen = false;
      await this.closeHandle();
    }
    const handle = this.handle ?? (await this.open());
    if (!rotation || !rotated || this.size <= 0 || this.size + bytes <= rotation.maxBytes) return handle;
    const renamed = rotated.nextPath();
    try {
      await rename(this.path, renamed);
      rotated.tidy(renamed);
    } catch (error) {
      // Another process may have renamed or removed the file.
      if (errorCode(error) !== "ENOENT") throw error;
    }
    await this.closeHandle();
    return this.open();
  }

  private async closeHandle(): Promise<void> {
    const { handle } = this;
    this.handle = undefined;
    await handle?.close();
  }

  /** Removes the beginning of a line that did not fit on the disk. */
  private async removeLast(bytes: number): Promise<void> {
    try {
      await this.handle?.truncate((await this.handle.stat()).size - bytes);
    } catch {
      // A pipe or an append-only file cannot be truncated, so the next write ends the line instead.
      this.isTorn = true;
    }
  }
}

async function writeSome(handle: FileHandle, bytes: Uint8Array, at: number): Promise<number> {
  for (;;) {
    try {
      return (await handle.write(bytes, at)).bytesWritten;
    } catch (error) {
      if (errorCode(error) !== "EAGAIN") throw error;
      await sleep(BACKGROUND_CLOCK, RETRY_MS);
    }
  }
}

async function lastByteOf(path: string, size: number): Promise<number> {
  const handle = await open(path, "r");
  try {
    return (await handle.read(Buffer.alloc(1), 0, 1, size - 1)).buffer[0];
  } finally {
    await handle.close();
  }
}

/** Returns the size of the complete lines among the first `bytes`. */
function wholeLines(lines: Uint8Array, bytes: number): number {
  return bytes === 0 ? 0 : lines.lastIndexOf(NEWLINE, bytes - 1) + 1;
}

function writeAtExit(fd: number, lines: Uint8Array): void {
  try {
    for (let at = 0; at < lines.length; ) at += writeSync(fd, lines, at);
  } catch {
    // The process is exiting. Readers can tell from the missing AuditStop line that lines may be lost.
  }
}
