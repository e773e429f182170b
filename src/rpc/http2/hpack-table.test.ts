// Compares HPACK's static table with that of Node's own HTTP/2 (nghttp2), and tests how the encoder uses it.

import { once } from "node:events";
import { createServer } from "node:http2";
import { expect, test } from "vitest";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { HpackDecoder } from "./hpack-decoder.js";
import { literalBlock } from "./hpack-encoder.js";

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

function decode(block: Buffer): string[] {
  return new HpackDecoder()
    .decode(block, 0, block.length)!
    .fields.flatMap(({ name, value }) => [name, value]);
}

test("nghttp2 reads the same request fields from the static indexes", async () => {
  // The index 57 is transfer-encoding, which no request may have.
  const names = range(15, 61).filter((index) => index !== 57);
  const literals = names.flatMap((index) => [h2.hpackInteger(4, 0, index), h2.hpackString("0")]);
  const block = Buffer.concat([Buffer.of(0x83, 0x85, 0x87, 0x90), ...literals]);
  const peer = new ScriptedPeer();
  const server = createServer();
  const request = once(server, "stream");
  server.emit("connection", peer.socket);
  peer.socket.push(
    Buffer.concat([
      h2.PREFACE,
      h2.settings(),
      h2.frame(h2.HEADERS, h2.END_HEADERS | h2.END_STREAM, 1, block),
    ]),
  );
  const [stream, , , rawHeaders] = await request;
  stream.session.destroy();
  expect(decode(block)).toEqual(rawHeaders);
});

test("the other static indexes are the common statuses, and transfer-encoding", () => {
  expect(decode(Buffer.from([...range(8, 14), 57].map((index) => 0x80 | index)))).toEqual([
    ...[200, 204, 206, 304, 400, 404, 500].flatMap((status) => [":status", String(status)]),
    ...["transfer-encoding", ""],
  ]);
});

test.each([
  ["a static entry as its index", ":method", "GET", "82"],
  ["a static name as its index", ":path", "/a", "04022f61"],
  ["an index that fills its prefix in two bytes", "accept-charset", "a", "0f000161"],
])("the encoder writes %s", (_what, name, value, hex) => {
  expect(literalBlock([[name, value]]).toString("hex")).toBe(hex);
});
