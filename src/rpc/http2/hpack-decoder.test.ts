// Tests the limits of the HPACK decoder, the blocks that it rejects, and its cache.

import { expect, test } from "vitest";
import { block, hpackInteger } from "../../../test/compatibility/http2/raw-client.js";
import { HpackDecoder } from "./hpack-decoder.js";

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");

/** Decodes a block that lies between other bytes, as it does in a chunk. */
function decode(input: Buffer, decoder = new HpackDecoder(), offset = 40) {
  const chunk = Buffer.concat([Buffer.alloc(offset), input, Buffer.alloc(300)]);
  return decoder.decode(chunk, offset, offset + input.length);
}

test.each([
  ["the index 0", hex("80")],
  ["an index beyond the tables", hex("be")],
  ["a name beyond the tables", hex("7e 00")],
  ["an index that is cut short", hex("ff")],
  ["a name index that is cut short", hex("0f")],
  ["a name index of more than five further bytes", hex("0f 8080808080 00")],
  ["a name index above 2^28", hex("0f ffffff7f 00")],
  ["no name", hex("00")],
  ["no value", hex("01")],
  ["a length that is cut short", hex("01 7f")],
  ["a value that is cut short", hex("01 02 61")],
  ["a Huffman code with a whole byte of padding", hex("01 81 ff")],
  ["a Huffman code that is padded with zeros", hex("01 81 00")],
  ["the end-of-string symbol", hex("01 85 fffffffc1f")],
  ["a size update after a field", hex("82 20")],
  ["a size update that is cut short", hex("3f")],
  ["a size update beyond the limit", hpackInteger(5, 0x20, 4097)],
])("a block with %s is an error", (_what, input) => {
  expect(decode(input)).toBeUndefined();
});

test.each([
  ["size updates to nothing and to the limit", hex("20 3fe11f 82"), ":method", "GET"],
  ["the last static index", hex("bd"), "www-authenticate", ""],
  ["an empty Huffman code", hex("01 80"), ":authority", ""],
  ["a name index of five further bytes", hex("0f 8080808000 00"), "accept-charset", ""],
])("a block with %s is decoded", (_what, input, name, value) => {
  expect(decode(input)?.fields).toMatchObject([{ name, value }]);
});

test("a header list may have 64 KiB, and the fields beyond that are dropped but still enter the table", () => {
  const decoder = new HpackDecoder();
  // Each field counts 32 bytes more than its name and value.
  const full = block([["a", "x".repeat(65_536 - 33)]]);
  expect(decode(full, decoder)).toMatchObject({ oversize: false, listBytes: 65_536 });
  const beyond = decode(Buffer.concat([full, hex("40 01 62 00")]), decoder);
  expect([beyond?.oversize, beyond?.fields.length]).toEqual([true, 1]);
  expect(decode(hex("be"), decoder)?.fields).toMatchObject([{ name: "b" }]);
});

test.each([
  [1024, true],
  [1025, false],
])("whether a block of %i bytes is recognized at another offset: %s", (size, isCached) => {
  const decoder = new HpackDecoder();
  const input = Buffer.alloc(size, 0x82);
  expect(decode(input, decoder, 40) === decode(input, decoder, 7)).toBe(isCached);
});

test("the last eight blocks are cached, and a block is not mistaken for one that begins like it", () => {
  const decoder = new HpackDecoder();
  const inputs = [5, 4, 3, 2, 1, 6, 7, 8, 9].map((size) => Buffer.alloc(size, 0x82));
  const blocks = inputs.map((input) => decode(input, decoder));
  expect(blocks.map((one) => one?.fields.length)).toEqual([5, 4, 3, 2, 1, 6, 7, 8, 9]);
  expect([1, 0].map((i) => decode(inputs[i], decoder) === blocks[i])).toEqual([true, false]);
});

test("a block that adds to the table does so each time", () => {
  const decoder = new HpackDecoder();
  for (let i = 0; i < 2; i++) decode(hex("40 01 62 00"), decoder);
  expect(decoder.table.bytes).toBe(66);
});
