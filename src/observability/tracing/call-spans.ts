// Creates tracing spans for the gRPC calls that a server handles, with the same names and attributes as
// etcd's. If the caller sends a `traceparent` header (W3C Trace Context), that header decides whether the
// call is traced. Other calls are sampled at the configured rate.

import { NODE_CLOCK } from "#base";
import { STATUS_NAMES, StatusCode } from "#proto";
import type { CallTimer, RpcServer, ServerCall } from "#rpc";
import { attribute } from "./otlp.js";
import type { SpanExporter } from "./span-exporter.js";

/** Matches version, trace ID, span ID and flags. IDs that consist only of zeros are invalid. */
const TRACE_PARENT =
  /^(?!ff)[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(?:-|$)/;
const SAMPLED = 1;
const MILLION = 1_000_000;

/** The status codes that indicate a fault of the server. */
const ERRORS: readonly StatusCode[] = [
  StatusCode.Unknown,
  StatusCode.DeadlineExceeded,
  StatusCode.Unimplemented,
  StatusCode.Internal,
  StatusCode.Unavailable,
  StatusCode.DataLoss,
];

/** The status attributes in OpenTelemetry's spelling, such as DEADLINE_EXCEEDED. */
const STATUSES = STATUS_NAMES.map((name, code) => {
  const text =
    code === StatusCode.Canceled ? "CANCELLED" : name.replace(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
  return attribute("rpc.response.status_code", text);
});

/** Starts exporting spans for the calls that `server` handles. */
export function traceCalls(server: RpcServer, samplesPerMillion: number, exporter: SpanExporter): void {
  for (const method of server.methods.values()) {
    const name = method.path.slice(1);
    const common = [attribute("rpc.system.name", "grpc"), attribute("rpc.method", name)];
    /** The existing timer, which feeds the metrics and must still be called. */
    const { timer } = method;
    const onHandled: CallTimer["onHandled"] = (call, code, tookMs, text) => {
      timer?.onHandled(call, code, tookMs, text);
      const parent = TRACE_PARENT.exec(call.metadata.get("traceparent") ?? "");
      const isSampled =
        parent === null
          ? Math.random() * MILLION < samplesPerMillion
          : (Number.parseInt(parent[3], 16) & SAMPLED) !== 0;
      if (!isSampled) return;
      const endMs = NODE_CLOCK.wallTime();
      exporter.add({
        traceId: parent === null ? randomId(16) : Buffer.from(parent[1], "hex"),
        spanId: randomId(8),
        parentId: parent === null ? undefined : Buffer.from(parent[2], "hex"),
        name,
        startMs: endMs - tookMs,
        endMs,
        attributes: [...common, ...addressOf(call), STATUSES[code]],
        error: ERRORS.includes(code) ? text : undefined,
      });
    };
    method.timer = { onHandled };
  }
}

/** IDs must be unique but not secret, and `randomBytes` would cost more than the rest of the span. */
function randomId(bytes: number): Buffer {
  const id = Buffer.allocUnsafe(bytes);
  for (let at = 0; at < bytes; at += 4) id.writeUInt32BE(Math.floor(Math.random() * 0x100000000), at);
  return id;
}

function addressOf({ local }: ServerCall): Uint8Array[] {
  if (local === undefined) return [];
  return [attribute("server.address", local.host), attribute("server.port", local.port)];
}
