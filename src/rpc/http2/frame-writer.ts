// Encodes HTTP/2 control frames and header blocks (RFC 9113 §6) into a connection's output buffer. DATA
// frames are subject to flow control, and are written by sender.ts.

import { writeUint32 } from "#base";
import { BUDGETS } from "../budgets.js";
import type { OutputBuffer } from "./output-buffer.js";
import { Flag, FRAME_HEADER_BYTES, FrameType, writeFrameHeader } from "./protocol.js";

/** An HPACK table size update to 0 (RFC 7541 §6.3). It satisfies any limit, and we never use the table. */
const NO_TABLE = Buffer.of(0x20);
/** The maximum length of the debug data in a GOAWAY. */
const DEBUG_BYTES = 256;

export function writeRstStream(out: OutputBuffer, streamId: number, code: number): void {
  const at = out.reserve(FRAME_HEADER_BYTES + 4);
  writeFrameHeader(out.buf, at, 4, FrameType.RstStream, 0, streamId);
  writeUint32(out.buf, at + FRAME_HEADER_BYTES, code);
}

export function writeWindowUpdate(out: OutputBuffer, streamId: number, bytes: number): void {
  const at = out.reserve(FRAME_HEADER_BYTES + 4);
  writeFrameHeader(out.buf, at, 4, FrameType.WindowUpdate, 0, streamId);
  writeUint32(out.buf, at + FRAME_HEADER_BYTES, bytes);
}

/** Writes a PING or its ACK. `payload[start, start + 8)` is the opaque data. */
export function writePing(out: OutputBuffer, ack: boolean, payload: Uint8Array, start: number): void {
  const at = out.reserve(FRAME_HEADER_BYTES + 8);
  const buf = out.buf;
  writeFrameHeader(buf, at, 8, FrameType.Ping, ack ? Flag.Ack : 0, 0);
  for (let i = 0; i < 8; i++) buf[at + FRAME_HEADER_BYTES + i] = payload[start + i];
}

export function writeSettings(
  out: OutputBuffer,
  settings: readonly (readonly [id: number, value: number])[],
): void {
  const at = out.reserve(FRAME_HEADER_BYTES + settings.length * 6);
  writeFrameHeader(out.buf, at, settings.length * 6, FrameType.Settings, 0, 0);
  let pos = at + FRAME_HEADER_BYTES;
  for (const [id, value] of settings) {
    out.buf[pos] = id >>> 8;
    out.buf[pos + 1] = id;
    writeUint32(out.buf, pos + 2, value);
    pos += 6;
  }
}

export function writeSettingsAck(out: OutputBuffer): void {
  const at = out.reserve(FRAME_HEADER_BYTES);
  writeFrameHeader(out.buf, at, 0, FrameType.Settings, Flag.Ack, 0);
}

export function writeGoaway(out: OutputBuffer, lastStreamId: number, code: number, debug: string): void {
  const text = Buffer.from(debug, "latin1").subarray(0, DEBUG_BYTES);
  const at = out.reserve(FRAME_HEADER_BYTES + 8 + text.length);
  writeFrameHeader(out.buf, at, 8 + text.length, FrameType.Goaway, 0, 0);
  writeUint32(out.buf, at + FRAME_HEADER_BYTES, lastStreamId);
  writeUint32(out.buf, at + FRAME_HEADER_BYTES + 4, code);
  out.buf.set(text, at + FRAME_HEADER_BYTES + 8);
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
    const at = out.reserve(FRAME_HEADER_BYTES + block.length);
    writeFrameHeader(out.buf, at, block.length, FrameType.Headers, Flag.EndHeaders | endFlag, streamId);
    out.buf.set(block, at + FRAME_HEADER_BYTES);
    return;
  }
  for (let pos = 0; pos < block.length; pos += BUDGETS.frameBytes) {
    const part = block.subarray(pos, pos + BUDGETS.frameBytes);
    const type = pos === 0 ? FrameType.Headers : FrameType.Continuation;
    const last = pos + part.length === block.length ? Flag.EndHeaders : 0;
    const at = out.reserve(FRAME_HEADER_BYTES + part.length);
    writeFrameHeader(out.buf, at, part.length, type, last | (pos === 0 ? endFlag : 0), streamId);
    out.buf.set(part, at + FRAME_HEADER_BYTES);
  }
}
