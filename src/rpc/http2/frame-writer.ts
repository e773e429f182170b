// Encodes HTTP/2 control frames and header blocks (RFC 9113 §6) into a connection's output buffer. DATA
// frames are subject to flow control, and are written by sender.ts.

import { copyInto, writeUint32 } from "#base";
import { BUDGETS } from "../budgets.js";
import type { OutputBuffer } from "./output-buffer.js";
import { Flag, FRAME_HEADER_BYTES, FrameType, writeFrameHeader } from "./protocol.js";

/** An HPACK table size update to 0 (RFC 7541 §6.3). It satisfies any limit, and we never use the table. */
const NO_TABLE = Buffer.of(0x20);
/** The maximum length of the debug data in a GOAWAY. */
const DEBUG_BYTES = 256;

/** Reserves a frame, and returns the offset in `out.buf` at which the caller must write its payload. */
export function openFrame(out: OutputBuffer, bytes: number, type: number, flags = 0, streamId = 0): number {
  const at = out.reserve(FRAME_HEADER_BYTES + bytes);
  writeFrameHeader(out.buf, at, bytes, type, flags, streamId);
  return at + FRAME_HEADER_BYTES;
}

export function writeRstStream(out: OutputBuffer, streamId: number, code: number): void {
  const at = openFrame(out, 4, FrameType.RstStream, 0, streamId);
  writeUint32(out.buf, at, code);
}

export function writeWindowUpdate(out: OutputBuffer, streamId: number, bytes: number): void {
  const at = openFrame(out, 4, FrameType.WindowUpdate, 0, streamId);
  writeUint32(out.buf, at, bytes);
}

/** Writes a PING or its ACK. `payload[start, start + 8)` is the opaque data. */
export function writePing(out: OutputBuffer, ack: boolean, payload: Uint8Array, start: number): void {
  const at = openFrame(out, 8, FrameType.Ping, ack ? Flag.Ack : 0);
  copyInto(out.buf, at, payload, start, start + 8);
}

export function writeSettings(
  out: OutputBuffer,
  settings: readonly (readonly [id: number, value: number])[],
): void {
  let at = openFrame(out, settings.length * 6, FrameType.Settings);
  for (const [id, value] of settings) {
    at = out.buf.writeUInt16BE(id, at);
    at = out.buf.writeUInt32BE(value >>> 0, at);
  }
}

export function writeSettingsAck(out: OutputBuffer): void {
  openFrame(out, 0, FrameType.Settings, Flag.Ack);
}

export function writeGoaway(out: OutputBuffer, lastStreamId: number, code: number, debug: string): void {
  const text = Buffer.from(debug, "latin1").subarray(0, DEBUG_BYTES);
  const at = openFrame(out, 8 + text.length, FrameType.Goaway);
  writeUint32(out.buf, at, lastStreamId);
  writeUint32(out.buf, at + 4, code);
  out.buf.set(text, at + 8);
}

/** Writes a header block as a HEADERS frame, followed by CONTINUATION frames if it does not fit. */
export function writeHeaders(
  out: OutputBuffer,
  streamId: number,
  block: Uint8Array,
  endStream: boolean,
): void {
  if (out.owesTableUpdate) {
    out.owesTableUpdate = false;
    return writeHeaders(out, streamId, Buffer.concat([NO_TABLE, block]), endStream);
  }
  const endFlag = endStream ? Flag.EndStream : 0;
  if (block.length <= BUDGETS.frameBytes) {
    const at = openFrame(out, block.length, FrameType.Headers, Flag.EndHeaders | endFlag, streamId);
    out.buf.set(block, at);
    return;
  }
  for (let pos = 0; pos < block.length; pos += BUDGETS.frameBytes) {
    const part = block.subarray(pos, pos + BUDGETS.frameBytes);
    const type = pos === 0 ? FrameType.Headers : FrameType.Continuation;
    const last = pos + part.length === block.length ? Flag.EndHeaders : 0;
    const at = openFrame(out, part.length, type, last | (pos === 0 ? endFlag : 0), streamId);
    out.buf.set(part, at);
  }
}
