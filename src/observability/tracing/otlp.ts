// Encodes spans in OTLP, the OpenTelemetry protocol, and decodes the collector's response. Only the few
// fields that a member needs are implemented, so no OpenTelemetry library is required.

import { delimitedFields, utf8, utf8Text, WireReader, WireWriter } from "#base";

/** The gRPC method that receives spans. */
export const EXPORT_PATH = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

const SERVER_KIND = 2;
const STATUS_ERROR = 2;
/** The protobuf wire type for fixed 64-bit values. */
const FIXED_64 = 1;

/** The span of one call that the server handled. */
export interface Span {
  readonly traceId: Uint8Array;
  readonly spanId: Uint8Array;
  /** The caller's span. */
  readonly parentId: Uint8Array | undefined;
  readonly name: string;
  /** Milliseconds since the Unix epoch, with a fractional part. */
  readonly startMs: number;
  readonly endMs: number;
  /** Attributes as encoded by `attribute`. */
  readonly attributes: readonly Uint8Array[];
  /** The error message, if the call failed through the server's fault. */
  readonly error: string | undefined;
}

type Field = readonly [tag: number, value: Uint8Array | string | number | undefined];

/** Encodes a message with these fields. Undefined fields are omitted. */
function message(...fields: readonly Field[]): Uint8Array {
  const out = new WireWriter();
  for (const [tag, value] of fields) {
    if (typeof value === "number") out.field(tag, value);
    else if (typeof value === "string") out.bytesField(tag, utf8(value));
    else if (value !== undefined) {
      out.byte(tag);
      if ((tag & 7) === FIXED_64) out.raw(value);
      else out.bytes(value);
    }
  }
  return out.view();
}

/** Encodes a time as nanoseconds in eight bytes. */
function time(ms: number): Uint8Array {
  const nanoseconds = Buffer.alloc(8);
  nanoseconds.writeBigUInt64LE(BigInt(Math.round(ms * 1000)) * 1000n);
  return nanoseconds;
}

function repeated(tag: number, messages: readonly Uint8Array[]): Field[] {
  return messages.map((one) => [tag, one]);
}

export function attribute(key: string, value: string | number): Uint8Array {
  return message([0x0a, key], [0x12, message([typeof value === "string" ? 0x0a : 0x18, value])]);
}

export function encodeSpan(span: Span): Uint8Array {
  const { error } = span;
  return message(
    [0x0a, span.traceId],
    [0x12, span.spanId],
    [0x22, span.parentId],
    [0x2a, span.name],
    [0x30, SERVER_KIND],
    [0x39, time(span.startMs)],
    [0x41, time(span.endMs)],
    ...repeated(0x4a, span.attributes),
    [0x7a, error === undefined ? undefined : message([0x12, error], [0x18, STATUS_ERROR])],
  );
}

/**
 * Encodes an export request.
 * @param resource the attributes of the server
 * @param spans spans as encoded by `encodeSpan`
 */
export function encodeExport(resource: readonly Uint8Array[], spans: readonly Uint8Array[]): Uint8Array {
  const scopeSpans = message([0x0a, message([0x0a, "etcd-ts"])], ...repeated(0x12, spans));
  return message([0x0a, message([0x0a, message(...repeated(0x0a, resource))], [0x12, scopeSpans])]);
}

/** Reads from an export response how many spans the collector rejected, and why. */
export function readRejectedSpans(response: Uint8Array): { readonly spans: number; readonly reason: string } {
  const rejected = { spans: 0, reason: "" };
  const [partialSuccess] = delimitedFields(response, 0x0a);
  const r = new WireReader(partialSuccess);
  for (let tag = r.tag(); tag > 0; tag = r.tag()) {
    if (tag === 0x08) rejected.spans = r.int64();
    else if (tag === 0x12) rejected.reason = utf8Text(r.bytes());
    else r.skip(tag);
  }
  return rejected;
}
