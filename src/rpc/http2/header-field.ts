// A decoded HTTP/2 header field, and the rules that make one valid. Fields are shared: every block that
// refers to an entry of the HPACK dynamic table gets the same object, so each field is classified and
// validated only once.
//
// Names and values are latin1 strings with one character per byte. Validation follows RFC 9113 §8.2.1: names
// are lowercase tokens, and values contain no control characters. The rule against leading and trailing
// whitespace is not applied, because some status messages of Go's gRPC end with a space.

/** The header names that the transport handles itself. */
export const FieldKind = {
  Other: 0,
  Method: 1,
  Scheme: 2,
  Authority: 3,
  Path: 4,
  Status: 5,
  UnknownPseudo: 6,
  ContentType: 7,
  ContentLength: 8,
  Te: 9,
  /** Connection-specific fields, which HTTP/2 forbids (RFC 9113 §8.2.2). */
  ConnectionSpecific: 10,
  Host: 11,
  GrpcTimeout: 12,
  GrpcEncoding: 13,
  GrpcStatus: 14,
  GrpcMessage: 15,
} as const;

const KINDS = new Map<string, number>([
  [":method", FieldKind.Method],
  [":scheme", FieldKind.Scheme],
  [":authority", FieldKind.Authority],
  [":path", FieldKind.Path],
  [":status", FieldKind.Status],
  ["content-type", FieldKind.ContentType],
  ["content-length", FieldKind.ContentLength],
  ["te", FieldKind.Te],
  ["connection", FieldKind.ConnectionSpecific],
  ["proxy-connection", FieldKind.ConnectionSpecific],
  ["keep-alive", FieldKind.ConnectionSpecific],
  ["transfer-encoding", FieldKind.ConnectionSpecific],
  ["upgrade", FieldKind.ConnectionSpecific],
  ["host", FieldKind.Host],
  ["grpc-timeout", FieldKind.GrpcTimeout],
  ["grpc-encoding", FieldKind.GrpcEncoding],
  ["grpc-status", FieldKind.GrpcStatus],
  ["grpc-message", FieldKind.GrpcMessage],
]);

/** The size that RFC 7541 §4.1 adds to each entry's name and value. */
const FIELD_OVERHEAD_BYTES = 32;

export class HeaderField {
  readonly kind: number;
  /** The size as HPACK and SETTINGS_MAX_HEADER_LIST_SIZE count it. */
  readonly size: number;
  /** False if the name or value contains bytes that RFC 9113 forbids, which makes the message malformed. */
  readonly valid: boolean;
  /** How many references the headers of open streams have to this field. */
  holders = 0;

  constructor(
    readonly name: string,
    readonly value: string,
  ) {
    this.kind = KINDS.get(name) ?? (name.startsWith(":") ? FieldKind.UnknownPseudo : FieldKind.Other);
    this.size = name.length + value.length + FIELD_OVERHEAD_BYTES;
    this.valid = isFieldName(name) && isFieldValue(value);
  }
}

/** 1 for the bytes of a lower-case token (RFC 9110 §5.6.2 without upper case). */
const TOKEN = new Uint8Array(256);
for (const char of "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz") TOKEN[char.charCodeAt(0)] = 1;

export function isFieldName(name: string): boolean {
  const length = name.length;
  let at = name.charCodeAt(0) === 0x3a ? 1 : 0;
  if (at === length) return false;
  for (; at < length; at++) if (TOKEN[name.charCodeAt(at)] !== 1) return false;
  return true;
}

export function isFieldValue(value: string): boolean {
  for (let at = 0; at < value.length; at++) {
    const code = value.charCodeAt(at);
    if ((code < 0x20 && code !== 0x09) || code === 0x7f) return false;
  }
  return true;
}
