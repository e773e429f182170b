// Messages of OTLP, OpenTelemetry's protocol: what a server that exports spans has to write of them.

import { utf8, utf8Text, WireReader, WireWriter } from "#base";

/** Path of the call that takes spans. */
export const EXPORT_PATH = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

const SERVER_KIND = 2;
const STATUS_ERROR = 2;
/** Wire type of eight bytes without a length. */
const FIXED_64 = 1;

/** A span of a call that was served. */
export interface Span {
  readonly traceId: Uint8Array;
  readonly spanId: Uint8Array;
  /** The caller's span. */
  readonly parentId: Uint8Array | undefined;
  readonly name: string;
  /** Since 1970, with fractions. */
  readonly startMs: number;
  readonly endMs: number;
  /** Made by `attribute`. */
  readonly attributes: readonly Uint8Array[];
  /** Why the server failed to serve it. */
  readonly error: string | undefined;
}

type Field = readonly [tag: number, value: Uint8Array | string | number | undefined];

/** A message of these fields. Those without a value are left out. */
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

/** Nanoseconds, in eight bytes. */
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

/** The request that exports `spans`, made by `encodeSpan`. @param resource attributes of the server */
export function encodeExport(resource: readonly Uint8Array[], spans: readonly Uint8Array[]): Uint8Array {
  const scopeSpans = message([0x0a, message([0x0a, "etcd-ts"])], ...repeated(0x12, spans));
  return message([0x0a, message([0x0a, message(...repeated(0x0a, resource))], [0x12, scopeSpans])]);
}

/** What the answer to an export says of spans that the collector did not take. */
export function readRefusal(response: Uint8Array): { readonly spans: number; readonly reason: string } {
  const refusal = { spans: 0, reason: "" };
  const outer = new WireReader(response);
  while (!outer.done) {
    const tag = outer.tag();
    if (tag === 0x0a) readPartialSuccess(new WireReader(outer.bytes()), refusal);
    else outer.skip(tag);
  }
  return refusal;
}

function readPartialSuccess(r: WireReader, into: { spans: number; reason: string }): void {
  while (!r.done) {
    const tag = r.tag();
    if (tag === 0x08) into.spans = r.int64();
    else if (tag === 0x12) into.reason = utf8Text(r.bytes());
    else r.skip(tag);
  }
}
