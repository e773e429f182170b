// Represents arbitrary bytes in a JavaScript string. Keys and values may be binary, but command-line arguments
// and the key names of the client's typed APIs are strings. A byte that is not valid UTF-8 becomes the lone
// surrogate U+DC00 + byte, as with Python's surrogateescape, so every string converts back to the same bytes.

import { utf8, utf8Text } from "./bytes.js";

const SURROGATES = 0xdc00;
/** The flag `u` keeps this from matching half of a surrogate pair. */
const RAW_BYTE = /([\udc80-\udcff])/u;

export function rawText(bytes: Uint8Array): string {
  const whole = utf8Text(bytes);
  if (!whole.includes("\ufffd")) return whole;
  let text = "";
  for (let at = 0; at < bytes.length;) {
    const size = sequenceLength(bytes, at);
    text +=
      size === 0 ? String.fromCharCode(SURROGATES + bytes[at]) : utf8Text(bytes.subarray(at, at + size));
    at += size || 1;
  }
  return text;
}

/** Returns the length of the valid UTF-8 sequence at `at`, or 0 if there is none. */
export function sequenceLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at];
  const size =
    first < 0x80 ? 1 : first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  if (size === 0 || at + size > bytes.length) return 0;
  for (let i = 1; i < size; i++) if ((bytes[at + i] & 0xc0) !== 0x80) return 0;
  const second = bytes[at + 1];
  const overlong = (first === 0xe0 && second < 0xa0) || (first === 0xf0 && second < 0x90);
  const outside = (first === 0xed && second > 0x9f) || (first === 0xf4 && second > 0x8f);
  return overlong || outside ? 0 : size;
}

/** The inverse of `rawText`. */
export function rawBytes(text: string): Uint8Array {
  if (!isRaw(text)) return utf8(text);
  const parts = text.split(RAW_BYTE);
  return Uint8Array.from(
    parts.flatMap((part, i) => (i % 2 === 0 ? [...utf8(part)] : part.charCodeAt(0) - SURROGATES)),
  );
}

/** Whether the string represents bytes that are not valid UTF-8. */
export function isRaw(text: string): boolean {
  return RAW_BYTE.test(text);
}
