// Holds the lines of the audit log until its output has accepted them. Requests never wait for it: lines are
// collected in chunks, one asynchronous write is in flight at a time, and a failed write is retried. Once the
// queue is full, new lines are dropped and counted. When the output has caught up, a line at the position of
// the gap says how many are missing.

import { type Clock, errorText, type Logger, type Timer, withDeadline } from "#base";
import {
  AUDIT_CHUNK_BYTES,
  AUDIT_CLOSE_MS,
  AUDIT_FLUSH_MS,
  AUDIT_QUEUE_BYTES_MAX,
  AUDIT_RETRY_MS,
} from "../limits.js";
import type { MetricRows } from "../metrics/registry.js";
import { LineHead } from "./line-head.js";
import { LineWriter } from "./line-writer.js";

/** The destination of the audit log. At most one `write` is in flight. */
export interface AuditOutput {
  /** When the output last found that its file had been deleted, in Unix milliseconds. */
  readonly deletedAtMs?: number | undefined;
  /** Appends whole lines, and never rejects. After an error, `bytes` counts only the complete lines. */
  write(lines: Uint8Array): Promise<{ readonly bytes: number; readonly error?: unknown }>;
  /** Appends lines while the process exits. */
  writeSync(lines: Uint8Array): void;
  close(): Promise<void>;
}

class Chunk {
  readonly out = new LineWriter(AUDIT_CHUNK_BYTES);
  /** The output has accepted the bytes before this offset. */
  start = 0;
  /** The number of lines that it has not accepted yet. */
  lines = 0;
}

export class AuditQueue {
  writtenLines = 0;
  droppedLines = 0;
  /** The number of the last line of this run. Dropped lines use up their numbers. */
  lastSeq = 0;
  /** Oldest first. The last chunk receives new lines, even while its earlier ones are being written. */
  private readonly chunks = [new Chunk()];
  private spare: Chunk | undefined;
  private writing: Promise<void> | undefined;
  /** The end of the bytes of the first chunk that are being written. */
  private writingEnd = 0;
  private timer: Timer | undefined;
  /** When the oldest write that has not succeeded began. */
  private attemptedAt: number | undefined;
  private isFailing = false;
  private isClosed = false;
  /** The lines that have been dropped since the last queued one. */
  private gap: { lines: number; readonly sinceMs: number } | undefined;
  private head: LineHead;

  constructor(
    private readonly output: AuditOutput,
    private readonly member: string,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {
    this.head = new LineHead(member, 1, clock);
  }

  /** The number of this start of the member. */
  get run(): number {
    return this.head.run;
  }

  setRun(run: number): void {
    this.head = new LineHead(this.member, run, this.clock);
  }

  get deletedAtMs(): number | undefined {
    return this.output.deletedAtMs;
  }

  /** For how long the output has accepted nothing although lines are waiting. */
  get stalledMs(): number {
    return this.attemptedAt === undefined ? 0 : this.clock.now() - this.attemptedAt;
  }

  /**
   * Opens a line, which `end` must close. Returns undefined if the line is dropped.
   * @param nowMs the monotonic time, if the caller has just read it
   */
  begin(nowMs?: number): LineWriter | undefined {
    this.lastSeq++;
    if (this.gap !== undefined || this.isClosed) return this.drop();
    if (this.last.out.length >= AUDIT_CHUNK_BYTES / 2) {
      if ((this.chunks.length + 1) * AUDIT_CHUNK_BYTES > AUDIT_QUEUE_BYTES_MAX) return this.drop();
      this.chunks.push(this.spare ?? new Chunk());
      this.spare = undefined;
      if (!this.isFailing) this.flush();
    }
    const { out } = this.last;
    out.encoded(this.head.at(nowMs ?? this.clock.now()));
    out.digits(this.lastSeq);
    return out;
  }

  end(): void {
    const { last } = this;
    last.out.endLine();
    last.lines++;
    if (this.writing === undefined) this.timer ??= this.clock.setTimer(AUDIT_FLUSH_MS, this.flush);
  }

  /** Writes the remaining lines, and gives up on them after AUDIT_CLOSE_MS. */
  async close(): Promise<void> {
    const drain = async (): Promise<void> => {
      do {
        this.flush();
        await this.writing;
      } while (this.chunks[0].lines > 0 && !this.isFailing && !this.isClosed);
      await this.output.close();
    };
    const drained = drain().catch((error: unknown) =>
      this.logger.warn("failed to close the audit log", { error: errorText(error) }),
    );
    await withDeadline(drained, this.clock, AUDIT_CLOSE_MS);
    this.isClosed = true;
    this.clock.clearTimer(this.timer);
    const unwritten = this.chunks.reduce((sum, { lines }) => sum + lines, 0);
    this.droppedLines += unwritten;
    const lines = unwritten + (this.gap?.lines ?? 0);
    if (lines > 0) this.logger.warn("closed the audit log without its last lines", { lines });
  }

  /** Writes the queued lines synchronously when the process exits, unless the output has stalled. */
  flushSync(): void {
    if (this.isClosed || this.isFailing || this.stalledMs > AUDIT_RETRY_MS) return;
    this.isClosed = true;
    for (const [i, { out, start }] of this.chunks.entries()) {
      const from = i === 0 && this.writing !== undefined ? this.writingEnd : start;
      this.output.writeSync(out.buf.subarray(from, out.length));
    }
  }

  private get last(): Chunk {
    return this.chunks[this.chunks.length - 1];
  }

  private drop(): undefined {
    this.droppedLines++;
    if (this.gap === undefined) {
      this.gap = { lines: 0, sinceMs: this.clock.wallTime() };
      this.logger.warn("dropping audit log lines, because the output is too slow or has failed");
    }
    this.gap.lines++;
    return undefined;
  }

  private readonly flush = (): void => {
    this.clock.clearTimer(this.timer);
    this.timer = undefined;
    if (this.writing !== undefined || this.isClosed || this.chunks[0].lines === 0) return;
    this.writing = this.writeFirst();
  };

  private async writeFirst(): Promise<void> {
    const [chunk] = this.chunks;
    const { lines } = chunk;
    const view = chunk.out.buf.subarray(chunk.start, chunk.out.length);
    this.writingEnd = chunk.out.length;
    this.attemptedAt ??= this.clock.now();
    const { bytes, error } = await this.output.write(view);
    this.writing = undefined;
    if (this.isClosed) return;
    const written = error === undefined ? lines : countLines(view.subarray(0, bytes));
    chunk.start += bytes;
    chunk.lines -= written;
    this.writtenLines += written;
    if (chunk.lines === 0) this.recycleFirst();
    if (error === undefined) this.onWritten();
    else this.onFailed(error);
  }

  private recycleFirst(): void {
    const [chunk] = this.chunks;
    chunk.out.length = 0;
    chunk.start = 0;
    if (this.chunks.length > 1) this.spare = this.chunks.shift();
  }

  private onWritten(): void {
    if (this.isFailing) this.logger.info("the audit log is writable again");
    this.isFailing = false;
    this.attemptedAt = undefined;
    // Waiting for half of the queue keeps a slow output from alternating between lines and gaps.
    if (this.chunks.length * AUDIT_CHUNK_BYTES <= AUDIT_QUEUE_BYTES_MAX / 2) this.reportGap();
    if (this.chunks.length > 1) this.flush();
    else if (this.last.lines > 0) this.timer ??= this.clock.setTimer(AUDIT_FLUSH_MS, this.flush);
  }

  private onFailed(error: unknown): void {
    if (!this.isFailing) this.logger.warn("failed to write the audit log", { error: errorText(error) });
    this.isFailing = true;
    this.timer = this.clock.setTimer(AUDIT_RETRY_MS, this.flush);
  }

  private reportGap(): void {
    const { gap } = this;
    if (gap === undefined) return;
    this.gap = undefined;
    this.logger.warn("dropped audit log lines", { lines: gap.lines });
    const line = this.begin();
    if (line === undefined) return;
    line.word("method", "AuditLinesDropped");
    line.value("lines", gap.lines);
    line.word("since", new Date(gap.sinceMs).toISOString());
    this.end();
  }
}

function countLines(bytes: Uint8Array): number {
  return bytes.reduce((count, byte) => count + (byte === 0x0a ? 1 : 0), 0);
}

/** Without --audit-log, all metrics are 0. */
export function auditMetrics(queue: AuditQueue | undefined): MetricRows {
  // biome-ignore format: a table, one metric a line
  return {
    gauges: [
      ["etcd_audit_log_stalled_seconds", "For how long the audit log's output has accepted nothing although lines are waiting.", () => (queue?.stalledMs ?? 0) / 1000],
      ["etcd_audit_log_deleted_timestamp_seconds", "When the member last found that its audit log file had been deleted while in use; 0 if never.", () => (queue?.deletedAtMs ?? 0) / 1000],
    ],
    counters: [
      ["etcd_audit_log_lines_total", "Lines that were written to the audit log.", () => queue?.writtenLines ?? 0],
      ["etcd_audit_log_dropped_lines_total", "Lines that are missing from the audit log, because its output was too slow or had failed.", () => queue?.droppedLines ?? 0],
    ],
  };
}
