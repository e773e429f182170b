// Sends spans to a collector, in batches. Calls never wait for it: what it does not take is dropped, and the log has the number.

import { errorText, type Logger, type Timer, WorkQueue } from "#base";
import { parseMemberUrl, type Tracing } from "#config";
import { type ClientConnection, dial, NODE_CLOCK } from "#rpc";
import { attribute, EXPORT_PATH, encodeExport, encodeSpan, readRefusal, type Span } from "./otlp.js";

/** Spans that may wait. A batch has all of them, about 1 MB; a collector takes 4 MB unless told otherwise. */
const QUEUE_SPANS = 4096;
/** From the first span of a batch until it is sent. */
const BATCH_MS = 200;
/** Time for one batch. A stop of the server waits for two at most. */
const EXPORT_MS = 3000;
/** Pause between two lines about lost spans. */
const REPORT_MS = 60_000;

export class SpanExporter {
  private readonly address: string;
  private readonly collector: { readonly host: string; readonly port: number };
  private connection: ClientConnection | undefined;
  /** Attributes of this server. */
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
    if (this.queue.length >= QUEUE_SPANS) return this.lose(1, "too many at a time");
    this.queue.push(encodeSpan(span));
    this.timer ??= NODE_CLOCK.setTimer(BATCH_MS, () => {
      this.timer = undefined;
      this.exports.run(() => this.send());
    });
  }

  /** Sends what is left. No span may be added any more. */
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
      const answer = await this.connection.unary(EXPORT_PATH, request, { timeoutMs: EXPORT_MS });
      const refused = readRefusal(answer);
      if (refused.spans > 0) this.lose(refused.spans, refused.reason);
    } catch (error) {
      this.lose(spans.length, errorText(error));
    }
  }

  private lose(spans: number, reason: string): void {
    this.lost += spans;
    const now = NODE_CLOCK.now();
    if (now - this.reportedMs < REPORT_MS) return;
    this.reportedMs = now;
    this.logger.warn("traces were lost", { collector: this.address, spans: this.lost, error: reason });
    this.lost = 0;
  }
}

/** @throws ConfigError unless it is `host:port` */
export function parseCollector(address: string): { readonly host: string; readonly port: number } {
  const { host, port } = parseMemberUrl(`http://${address}`);
  return { host: host === "" ? "localhost" : host, port };
}
