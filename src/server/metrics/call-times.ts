// Measures the latency of gRPC calls for the histograms, and logs unary calls that take longer than
// --warning-unary-request-duration. Each method has its own timer, so that recording a call needs no lookup.

import { exponentialBounds, Histogram, LimitedLog, type Logger } from "#base";
import { STATUS_NAMES, StatusCode } from "#proto";
import type { Delays } from "#replica";
import type { CallTimer, Method, RpcServer, ServerCall } from "#rpc";
import { READONLY_TXN } from "../api/kv.js";
import { sessionOf } from "../clients/session.js";
import { describeSubject } from "../clients/subject.js";
import type { HistogramSample } from "./registry.js";

/** Buckets of grpc_server_handling_seconds, as every exporter has them. */
const HANDLING_BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

const RANGE = "Range";
/** Methods whose duration etcd measures as a request, besides those of authentication. */
const REQUESTS = [RANGE, "Put", "DeleteRange", "Txn", "Compact", "LeaseGrant", "LeaseRevoke", "Alarm"];
const REQUEST_BOUNDS = exponentialBounds(0.001, 2, 14);
/**
 * Buckets of etcd_server_range_duration_seconds, which begin lower: most ranges take less than a millisecond.
 */
const RANGE_BOUNDS = exponentialBounds(0.0001, 2, 20);

class Request {
  readonly succeeded: Histogram;
  readonly failed: Histogram;
  readonly samples: readonly HistogramSample[];

  constructor(labels: Readonly<Record<string, string>>, bounds = REQUEST_BOUNDS) {
    this.succeeded = new Histogram(bounds);
    this.failed = new Histogram(bounds);
    this.samples = [
      { labels: { ...labels, success: "true" }, histogram: this.succeeded },
      { labels: { ...labels, success: "false" }, histogram: this.failed },
    ];
  }
}

export class CallTimes {
  /** One histogram per method. */
  readonly handling: HistogramSample[] = [];
  private readonly readOnlyTxn = new Request({ type: READONLY_TXN });
  private readonly all = [this.readOnlyTxn];
  private readonly rangeTimes = new Request({}, RANGE_BOUNDS);
  private readonly log: LimitedLog;

  /** Measures every method of `server` from now on. */
  constructor(
    server: RpcServer,
    /** A unary call that takes longer is logged. */
    private readonly warningMs: number,
    private readonly delays: Delays,
    logger: Logger,
  ) {
    this.log = new LimitedLog(logger, server.group.clock);
    for (const method of server.methods.values()) method.timer = this.timerOf(method);
  }

  private timerOf(method: Method): CallTimer {
    const handling = new Histogram(HANDLING_BOUNDS);
    this.handling.push({ labels: labelsOf(method), histogram: handling });
    const type = requestType(method);
    const own = type === undefined ? undefined : new Request({ type });
    if (own !== undefined) this.all.push(own);
    const ranges = type === RANGE ? this.rangeTimes : undefined;
    const warningMs = method.kind === "unary" ? this.warningMs : Number.POSITIVE_INFINITY;
    const onHandled = (call: ServerCall, code: StatusCode, tookMs: number): void => {
      const seconds = tookMs / 1000;
      handling.observe(seconds);
      const isRead = type === RANGE || call.context === READONLY_TXN;
      // A committed write counts as a success even if applying it returned an error, such as a missing lease.
      const outcome = code === StatusCode.OK || (!isRead && call.agreedMs !== 0) ? "succeeded" : "failed";
      const request = call.context === READONLY_TXN ? this.readOnlyTxn : own;
      request?.[outcome].observe(seconds);
      ranges?.[outcome].observe(seconds);
      if (tookMs > warningMs) this.onSlow(call, code, tookMs);
    };
    return { onHandled };
  }

  private onSlow(call: ServerCall, code: StatusCode, tookMs: number): void {
    this.log.warn("request stats", () => {
      const causes = this.delays.during(tookMs);
      return {
        "response type": call.method.path,
        "time spent": `${tookMs.toFixed(3)}ms`,
        "expected-duration": `${this.warningMs}ms`,
        remote: call.remote,
        ...detailsOf(call),
        "grpc-code": STATUS_NAMES[code],
        ...(call.agreedMs === 0 ? {} : { steps: stepsOf(call, tookMs) }),
        ...(causes === "" ? {} : { meanwhile: causes }),
      };
    });
  }

  /** Returns the histograms by request type and outcome, leaving out empty ones. */
  requests(): HistogramSample[] {
    return this.all.flatMap(occurred);
  }

  ranges(): HistogramSample[] {
    return occurred(this.rangeTimes);
  }
}

/** Describes the user and the request with etcd's field names. Keys are logged, but never values. */
function detailsOf(call: ServerCall): Record<string, unknown> {
  const user = sessionOf(call)?.user ?? "";
  return {
    ...(user === "" ? {} : { user }),
    "request size": call.messageBytes,
    "response size": call.sentBytes,
    ...(call.subject === undefined ? {} : { "request content": describeSubject(call.subject) }),
  };
}

/** Returns etcd's `type` label for a method, or undefined if etcd does not measure it. */
function requestType({ service, name }: Method): string | undefined {
  if (service === "etcdserverpb.Auth") return /^(?:User|Role)/.test(name) ? `Auth${name}` : name;
  if (!service.startsWith("etcdserverpb.") || !REQUESTS.includes(name)) return undefined;
  return name === "Compact" ? "Compaction" : name;
}

function occurred({ samples }: Request): HistogramSample[] {
  return samples.filter(({ histogram }) => histogram.count > 0);
}

/** Splits a call's latency into the wait for consensus and the execution after it. */
function stepsOf({ agreedMs, beganMs }: ServerCall, tookMs: number): string {
  const waited = Math.max(agreedMs - beganMs, 0);
  return `agreement ${waited.toFixed(3)}ms, execution ${Math.max(tookMs - waited, 0).toFixed(3)}ms`;
}

const GRPC_TYPES: Readonly<Record<Method["kind"], string>> = {
  unary: "unary",
  serverStream: "server_stream",
  clientStream: "client_stream",
  bidi: "bidi_stream",
};

/** The labels that all grpc_server_* metrics share. */
export function labelsOf(method: Method): { grpc_type: string; grpc_service: string; grpc_method: string } {
  return { grpc_type: GRPC_TYPES[method.kind], grpc_service: method.service, grpc_method: method.name };
}
