// Writes the complete response to a successful unary call: HEADERS, one DATA frame, and the trailers. Only
// the stream ID, the lengths and the message differ between calls, so the three frames are copied from
// templates into a single reservation of the output buffer. This is the hot path of every put and get.

import { copyInto, writeUint32 } from "#base";
import type { OutputBuffer } from "../http2/output-buffer.js";
import { Flag, FRAME_HEADER_BYTES, FrameType, writeFrameHeader } from "../http2/protocol.js";
import { OK_TRAILERS, RESPONSE_HEADERS } from "./grpc-status.js";
import { MESSAGE_PREFIX_BYTES } from "./grpc-stream.js";

const REPLY_HEAD = frameTemplate(FrameType.Headers, RESPONSE_HEADERS, Flag.EndHeaders);
const REPLY_DATA = frameTemplate(FrameType.Data, new Uint8Array(MESSAGE_PREFIX_BYTES), 0);
const REPLY_TAIL = frameTemplate(FrameType.Headers, OK_TRAILERS, Flag.EndHeaders | Flag.EndStream);

/** The caller must have checked that flow control allows the whole message in one DATA frame. */
export function writeUnaryResponse(
  out: OutputBuffer,
  streamId: number,
  message: Uint8Array,
  start: number,
  end: number,
): void {
  const size = end - start;
  const total = MESSAGE_PREFIX_BYTES + size;
  const begin = out.reserve(REPLY_HEAD.length + REPLY_DATA.length + size + REPLY_TAIL.length);
  const { buf } = out;
  const dataAt = writeTemplate(buf, begin, REPLY_HEAD, streamId);
  const messageAt = writeTemplate(buf, dataAt, REPLY_DATA, streamId);
  buf[dataAt] = total >>> 16;
  buf[dataAt + 1] = total >>> 8;
  buf[dataAt + 2] = total;
  writeUint32(buf, messageAt - 4, size);
  copyInto(buf, messageAt, message, start, end);
  writeTemplate(buf, messageAt + size, REPLY_TAIL, streamId);
}

function frameTemplate(type: number, block: Uint8Array, flags: number): Uint8Array {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + block.length);
  writeFrameHeader(frame, 0, block.length, type, flags, 0);
  frame.set(block, FRAME_HEADER_BYTES);
  return frame;
}

function writeTemplate(out: Uint8Array, at: number, template: Uint8Array, streamId: number): number {
  out.set(template, at);
  writeUint32(out, at + 5, streamId);
  return at + template.length;
}
