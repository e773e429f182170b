// Writes log lines to standard output or standard error. A line that cannot be written is dropped, because a
// full disk must not stop a member.

import { write, writeSync } from "node:fs";
import { promisify } from "node:util";
import { errorCode } from "#base";
import type { AsyncLogSink } from "./background-sink.js";

const writeAsync = promisify(write);

/** The backoff after EAGAIN, which occurs if the output is non-blocking and its reader is slow. */
const RETRY_MS = 5;

export class StandardOutput implements AsyncLogSink {
  private isGone = false;

  /** @param onReaderGone called once, when the output is a pipe that has no reader any more */
  constructor(
    private readonly fd: 1 | 2,
    private readonly onReaderGone: () => void = () => {},
  ) {}

  write(lines: string): void {
    const bytes = Buffer.from(lines);
    for (let at = 0; at < bytes.length && !this.isGone; ) {
      try {
        at += writeSync(this.fd, bytes, at);
      } catch (error) {
        if (!this.mayRetry(error)) return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
      }
    }
  }

  async writeAsync(lines: string): Promise<void> {
    const bytes = Buffer.from(lines);
    for (let at = 0; at < bytes.length && !this.isGone; ) {
      try {
        at += (await writeAsync(this.fd, bytes, at)).bytesWritten;
      } catch (error) {
        if (!this.mayRetry(error)) return;
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  }

  private mayRetry(error: unknown): boolean {
    if (errorCode(error) === "EPIPE" && !this.isGone) {
      this.isGone = true;
      this.onReaderGone();
    }
    return errorCode(error) === "EAGAIN";
  }
}
