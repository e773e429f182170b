// The constants of HTTP/2 (RFC 9113): frame types, flags, settings, error codes and limits, and the layout of
// a frame header.

/** Frame types (§6). */
export const FrameType = {
  Data: 0,
  Headers: 1,
  Priority: 2,
  RstStream: 3,
  Settings: 4,
  PushPromise: 5,
  Ping: 6,
  Goaway: 7,
  WindowUpdate: 8,
  Continuation: 9,
} as const;

/** Frame flags (§6). ACK and END_STREAM share a bit, for different frame types. */
export const Flag = {
  EndStream: 0x1,
  Ack: 0x1,
  EndHeaders: 0x4,
  Padded: 0x8,
  Priority: 0x20,
} as const;

/** Settings (§6.5.2). */
export const Setting = {
  HeaderTableSize: 1,
  EnablePush: 2,
  MaxConcurrentStreams: 3,
  InitialWindowSize: 4,
  MaxFrameSize: 5,
  MaxHeaderListSize: 6,
} as const;

/** Error codes (§7). */
export const ErrorCode = {
  NoError: 0,
  ProtocolError: 1,
  InternalError: 2,
  FlowControlError: 3,
  SettingsTimeout: 4,
  StreamClosed: 5,
  FrameSizeError: 6,
  RefusedStream: 7,
  Cancel: 8,
  CompressionError: 9,
  ConnectError: 10,
  EnhanceYourCalm: 11,
  InadequateSecurity: 12,
  Http11Required: 13,
} as const;

export type ErrorCode = number;

/** The names of the error codes as the RFC spells them, such as PROTOCOL_ERROR and HTTP_1_1_REQUIRED. */
const ERROR_NAMES = Object.keys(ErrorCode).map((name) => name.replace(/\B[A-Z1]/g, "_$&").toUpperCase());

export function errorName(code: ErrorCode): string {
  return ERROR_NAMES[code] ?? `0x${code.toString(16)}`;
}

/**
 * Every frame starts with its length (24 bits), type (8), flags (8), a reserved bit and the stream ID (31).
 */
export const FRAME_HEADER_BYTES = 9;

/** The limits of the protocol. This module's own limits are in budgets.ts. */
export const DEFAULT_WINDOW_BYTES = 65_535;
export const WINDOW_BYTES_MAX = 0x7fff_ffff;
export const STREAM_ID_MAX = 0x7fff_ffff;
export const FRAME_BYTES_MIN = 16_384;
export const FRAME_BYTES_MAX = 0xff_ffff;
export const DEFAULT_HEADER_TABLE_BYTES = 4_096;

/** The first bytes that a client sends (§3.4). */
export const PREFACE: Buffer = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");

/** Writes the nine bytes of a frame header at `at`; `length` counts the payload only. */
export function writeFrameHeader(
  buf: Uint8Array,
  at: number,
  length: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  buf[at] = length >>> 16;
  buf[at + 1] = length >>> 8;
  buf[at + 2] = length;
  buf[at + 3] = type;
  buf[at + 4] = flags;
  buf[at + 5] = streamId >>> 24;
  buf[at + 6] = streamId >>> 16;
  buf[at + 7] = streamId >>> 8;
  buf[at + 8] = streamId;
}
