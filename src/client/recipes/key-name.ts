// Converts between binary keys and the strings by which applications name them in the client's typed APIs
// (`Namespace` and `View`). A byte that is not valid UTF-8 becomes a lone surrogate from U+DC80 to U+DCFF, as
// with Python's surrogateescape. Every key therefore has a distinct name, which converts back to the same
// bytes.

import { sequenceLength, utf8, utf8Text } from "#base";
import type { KeyValue } from "#proto";
import { bytesOf } from "../check.js";

const SURROGATES = 0xdc00;
/** The flag `u` keeps this from matching half of a surrogate pair. */
const LONE = /([\udc80-\udcff])/u;

/** @param prefixLength the number of leading bytes to omit from the name */
export function nameOf({ key }: KeyValue, prefixLength: number): string {
  const bytes = key.subarray(prefixLength);
  const text = utf8Text(bytes);
  if (!text.includes("\ufffd")) return text;
  let name = "";
  for (let at = 0; at < bytes.length; ) {
    const size = sequenceLength(bytes, at);
    name +=
      size === 0 ? String.fromCharCode(SURROGATES + bytes[at]) : utf8Text(bytes.subarray(at, at + size));
    at += size || 1;
  }
  return name;
}

/** The inverse of `nameOf`. */
export function keyOf(prefix: Uint8Array, name: string): Uint8Array {
  if (typeof name !== "string") return Buffer.concat([prefix, bytesOf(name, "the key")]);
  const parts = name
    .split(LONE)
    .map((part, i) => (i % 2 === 0 ? utf8(part) : Uint8Array.of(part.charCodeAt(0) - SURROGATES)));
  return Buffer.concat([prefix, ...parts]);
}
