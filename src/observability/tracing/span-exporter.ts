// Sends tracing spans to an OpenTelemetry collector in batches. Requests never wait for the collector: spans
// that it does not accept in time are dropped, and their number is logged.

import { errorText, type Logger, NODE_CLOCK, type Timer, WorkQueue } from "#base";
import { parseMemberUrl, type Tracing } from "#config";
import { type ClientConnection, dial } from "#rpc";
import { attribute, EXPORT_PATH, encodeExport, encodeSpan, readRejectedSpans, type Span } from "./otlp.js";

/** The capacity of the queue. A full batch is about 1 MB, and collectors accept 4 MB by default. */
const QUEUE_SPANS = 4096;
/** How long after its first span a batch is sent. */
const BATCH_MS = 200;
/** The timeout for one batch. A server that is stopping waits for at most two batches. */
const EXPORT_MS = 3000;
/** The minimum interval between two log lines about dropped spans. */
const REPORT_MS = 60_000;

export class SpanExporter {
  private readonly address: string;
  private readonly collector: { readonly host: string; readonly port: number };
  private connection: ClientConnection | undefined;
  /** The attributes that identify this server. */
  private readonly resource: readonly Uint8Array[];
  private queue: Uint8Array[] = [];
  private timer: Timer | undefined;
  private readonly exports = new WorkQueue();
  private lost = 0;
  private reportedMs = Number.NEGATIVE_INFINITY;

  constructor(
    { address, serviceName, instanceId }: Tracing,
    private readonly logger: Logger,
  ) {
    this.address = address;
    this.collector = parseCollector(address);
    const names = [attribute("service.name", serviceName)];
    if (instanceId !== "") names.push(attribute("service.instance.id", instanceId));
    this.resource = names;
  }

  add(span: Span): void {
    if (this.queue.length >= QUEUE_SPANS) return this.drop(1, "too many at a time");
    this.queue.push(encodeSpan(span));
    this.timer ??= NODE_CLOCK.setTimer(BATCH_MS, () => {
      this.timer = undefined;
      this.exports.run(() => this.send());
    });
  }

  /** Sends the remaining spans. No span may be added afterwards. */
  async close(): Promise<void> {
    NODE_CLOCK.clearTimer(this.timer);
    await this.exports.run(() => this.send());
    this.connection?.close();
  }

  private async send(): Promise<void> {
    const spans = this.queue;
    this.queue = [];
    if (spans.length === 0) return;
    try {
      const request = encodeExport(this.resource, spans);
      if (this.connection?.usable !== true)
        this.connection = await dial({ address: this.collector, connectTimeoutMs: EXPORT_MS });
      const response = await this.connection.unary(EXPORT_PATH, request, { timeoutMs: EXPORT_MS });
      const rejected = readRejectedSpans(response);
      if (rejected.spans > 0) this.drop(rejected.spans, rejected.reason);
    } catch (error) {
      this.drop(spans.length, errorText(error));
    }
  }

  private drop(spans: number, reason: string): void {
    this.lost += spans;
    const now = NODE_CLOCK.now();
    if (now - this.reportedMs < REPORT_MS) return;
    this.reportedMs = now;
    this.logger.warn("traces were lost", { collector: this.address, spans: this.lost, error: reason });
    this.lost = 0;
  }
}

/** @throws ConfigError unless `address` is `host:port` */
export function parseCollector(address: string): { readonly host: string; readonly port: number } {
  const { host, port } = parseMemberUrl(`http://${address}`);
  return { host: host === "" ? "localhost" : host, port };
}
