// Writes log lines without blocking the event loop. A log file may be on the disk that hangs, and a pipe may
// have a reader that has stalled, such as journald on that disk. A blocking write would then freeze the whole
// member.
//
// Lines wait in a bounded queue, and one asynchronous write is in flight at a time. Lines beyond the bound
// are dropped, and their number is reported once the output accepts writes again.

import type { LogSink } from "./log-file.js";

/** The most that waits for one output, in characters. */
export const QUEUE_CHARS_MAX = 4 * 1024 * 1024;
/**
 * The most that is joined into one write. It stays far below the smallest size at which a file is rotated.
 */
const WRITE_CHARS_MAX = 16 * 1024;

/** An output that can also write asynchronously. `writeAsync` reports its own errors and never rejects. */
export interface AsyncLogSink extends LogSink {
  writeAsync(text: string): Promise<void>;
}

export class BackgroundSink implements LogSink {
  /** Resolves when the lines so far have been written. */
  drained: Promise<void> = Promise.resolve();
  private readonly queue: string[] = [];
  private queuedChars = 0;
  private dropped = 0;
  private isWriting = false;
  /** Closing waits for the write in flight, which uses the file descriptor. */
  private mustClose = false;

  /** @param onDropped receives the number of dropped lines, once the queue has drained */
  constructor(
    private readonly output: AsyncLogSink,
    private readonly onDropped: (lines: number) => void,
  ) {}

  write(line: string): void {
    if (this.queuedChars + line.length > QUEUE_CHARS_MAX) {
      this.dropped++;
      return;
    }
    this.queue.push(line);
    this.queuedChars += line.length;
    if (this.isWriting) return;
    this.isWriting = true;
    // Deferred, so that if the process exits in this iteration, `flush` writes the last lines in order.
    this.drained = new Promise((resolve) => setImmediate(() => resolve(this.drain())));
  }

  /** Writes the queued lines synchronously. It is called when the process exits. */
  flush(): void {
    while (this.queue.length > 0) this.output.write(this.nextChunk());
  }

  reopen(): void {
    this.output.reopen?.();
    // An idle member must release the old file too.
    this.write("");
  }

  close(): void {
    if (this.isWriting) this.mustClose = true;
    else this.output.close?.();
  }

  private async drain(): Promise<void> {
    while (this.queue.length > 0) await this.output.writeAsync(this.nextChunk());
    this.isWriting = false;
    if (this.mustClose) this.output.close?.();
    const { dropped } = this;
    this.dropped = 0;
    if (dropped > 0) this.onDropped(dropped);
  }

  private nextChunk(): string {
    let count = 0;
    let chars = 0;
    while (count < this.queue.length && chars < WRITE_CHARS_MAX) chars += this.queue[count++].length;
    this.queuedChars -= chars;
    return this.queue.splice(0, count).join("");
  }
}
