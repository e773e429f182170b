// Encodes HTTP/2 header blocks with HPACK (RFC 7541 §6). Client and server send only a few distinct blocks,
// so the encoder uses neither the dynamic table nor Huffman coding. Equal fields therefore always produce
// equal bytes, which lets the receiver recognize a block that it has already decoded.

import { writeVarint } from "#base";
import { STATIC_INDEX } from "./hpack-table.js";

export type HeaderPair = readonly [name: string, value: string];

/** An upper bound on the bytes that a field needs for its name index and its two string lengths. */
const FIELD_EXTRA_BYTES = 16;

function encodeInteger(
  out: Uint8Array,
  at: number,
  prefixBits: number,
  pattern: number,
  value: number,
): number {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) {
    out[at++] = pattern | value;
    return at;
  }
  out[at++] = pattern | mask;
  return writeVarint(out, at, value - mask);
}

/** Writes a latin1 string. */
function encodeString(out: Uint8Array, at: number, text: string): number {
  at = encodeInteger(out, at, 7, 0, text.length);
  for (let i = 0; i < text.length; i++) out[at++] = text.charCodeAt(i);
  return at;
}

/** Writes a field as a static-table index if possible, or else as a literal. Returns the offset after it. */
function encodeField(out: Uint8Array, at: number, name: string, value: string): number {
  const whole = STATIC_INDEX.get(`${name}\0${value}`);
  if (whole !== undefined) return encodeInteger(out, at, 7, 0x80, whole);
  const nameIndex = STATIC_INDEX.get(name) ?? 0;
  at = encodeInteger(out, at, 4, 0, nameIndex);
  if (nameIndex === 0) at = encodeString(out, at, name);
  return encodeString(out, at, value);
}

/** Encodes the fields as a header block. */
export function literalBlock(fields: readonly HeaderPair[]): Buffer {
  let size = 0;
  for (const [name, value] of fields) size += name.length + value.length + FIELD_EXTRA_BYTES;
  const out = Buffer.allocUnsafe(size);
  let at = 0;
  for (const [name, value] of fields) at = encodeField(out, at, name, value);
  return out.subarray(0, at);
}
