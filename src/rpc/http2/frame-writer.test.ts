// Tests how a header block is divided into frames, and the limit on the debug data of a GOAWAY.

import type { Socket } from "node:net";
import { expect, test } from "vitest";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { writeGoaway, writeHeaders } from "./frame-writer.js";
import { OutputBuffer } from "./output-buffer.js";

const { CONTINUATION, END_HEADERS, END_STREAM, frame, HEADERS } = h2;

function written(write: (out: OutputBuffer) => void): string {
  const out = new OutputBuffer({} as Socket);
  write(out);
  return out.buf.toString("hex", 0, out.length);
}

test.each([
  [0, [[HEADERS, END_STREAM | END_HEADERS]]],
  [16_384, [[HEADERS, END_STREAM | END_HEADERS]]],
  [
    16_385,
    [
      [HEADERS, END_STREAM],
      [CONTINUATION, END_HEADERS],
    ],
  ],
  [
    49_152,
    [
      [HEADERS, END_STREAM],
      [CONTINUATION, 0],
      [CONTINUATION, END_HEADERS],
    ],
  ],
])("a block of %i bytes has END_STREAM on its first frame, and END_HEADERS on its last", (size, heads) => {
  const block = Buffer.alloc(size, "abcde");
  const frames = heads.map(([type, flags], i) =>
    frame(type, flags, 7, block.subarray(i * 16_384, (i + 1) * 16_384)),
  );
  expect(written((out) => writeHeaders(out, 7, block, true))).toBe(Buffer.concat(frames).toString("hex"));
});

test("a GOAWAY carries the first 256 characters of its reason, one byte each", () => {
  const goaway = frame(h2.GOAWAY, 0, 0, Buffer.concat([h2.uint32(5, 11), Buffer.alloc(256, 0xe4)]));
  expect(written((out) => writeGoaway(out, 5, 11, "ä".repeat(300)))).toBe(goaway.toString("hex"));
});
