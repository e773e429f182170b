// Writes log lines to standard output or standard error. A line that cannot be written is dropped, because a
// full disk must not stop a member.

import { fstatSync, type Stats, writeSync } from "node:fs";
import { errorCode, WorkQueue } from "#base";
import type { AsyncLogSink } from "./background-sink.js";
import { call, RETRY_MS, runAsync } from "./file-steps.js";
import { isSameFile, NEWLINE, type Written, wholeLines } from "./file-writer.js";

/** On Windows, fstat of a standard stream can fail, and gives pipes and consoles no identity. */
const CAN_IDENTIFY = process.platform !== "win32";

/** The pipe, socket, terminal or file behind a standard stream. Both streams may lead to the same one. */
class Destination {
  readonly writes = new WorkQueue();
  /** It ends inside a line, after a failed write. */
  isTorn = false;
}

let destinations: Readonly<Record<1 | 2, Destination>> | undefined;

function destinationOf(fd: 1 | 2): Destination {
  if (destinations === undefined) {
    const error = new Destination();
    const mayBeSame = !CAN_IDENTIFY || streamTo(fstatSync(1)) === 2;
    destinations = { 1: mayBeSame ? error : new Destination(), 2: error };
  }
  return destinations[fd];
}

/** Returns the standard stream that writes to this file, if there is one. */
export function streamTo(file: Stats): 1 | 2 | undefined {
  if (!CAN_IDENTIFY) return undefined;
  return ([2, 1] as const).find((fd) => isSameFile(fstatSync(fd), file));
}

/**
 * Writes all bytes, unless an error occurs. Calls for the same destination run one at a time, because a full
 * pipe would otherwise mix the lines of the log with those of the audit log.
 */
export function writeToStream(fd: 1 | 2, lines: Uint8Array): Promise<Written> {
  const destination = destinationOf(fd);
  return destination.writes.run(async () => {
    const bytes = destination.isTorn ? Buffer.concat([Uint8Array.of(NEWLINE), lines]) : lines;
    const start = bytes.length - lines.length;
    for (let at = 0; at < bytes.length;) {
      try {
        at += await runAsync(call("write", fd, bytes, at));
        destination.isTorn = bytes[at - 1] !== NEWLINE;
      } catch (error) {
        return { bytes: wholeLines(lines, Math.max(0, at - start)), error };
      }
    }
    return { bytes: lines.length };
  });
}

export class StandardOutput implements AsyncLogSink {
  private isGone = false;

  /** @param onReaderGone called once, when the output is a pipe that has no reader any more */
  constructor(
    private readonly fd: 1 | 2,
    private readonly onReaderGone: () => void = () => {},
  ) {}

  write(lines: string): void {
    const bytes = Buffer.from(lines);
    for (let at = 0; at < bytes.length && !this.isGone;) {
      try {
        at += writeSync(this.fd, bytes, at);
      } catch (error) {
        this.noteError(error);
        if (errorCode(error) !== "EAGAIN") return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
      }
    }
  }

  async writeAsync(lines: string): Promise<void> {
    if (this.isGone) return;
    const { error } = await writeToStream(this.fd, Buffer.from(lines));
    if (error !== undefined) this.noteError(error);
  }

  private noteError(error: unknown): void {
    if (errorCode(error) === "EPIPE" && !this.isGone) {
      this.isGone = true;
      this.onReaderGone();
    }
  }
}
