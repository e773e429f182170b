// Quotes strings like Go's strconv.Quote, so that our messages and tool output match etcd's.

import { utf8, utf8Text } from "./bytes.js";

/** Go's short escapes, by character. */
export const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  "\x07": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  "\\": "\\\\",
  '"': '\\"',
};

/** Quotes bytes like Go's %q: printable characters stay as they are, and invalid UTF-8 becomes \xNN. */
export function quoteBytes(bytes: Uint8Array): string {
  let out = '"';
  for (let at = 0; at < bytes.length; ) {
    const size = sequenceLength(bytes, at);
    if (size === 0) {
      out += `\\x${hex(bytes[at], 2)}`;
      at++;
      continue;
    }
    out += quoteCharacter(utf8Text(bytes.subarray(at, at + size)));
    at += size;
  }
  return `${out}"`;
}

export function quoteText(text: string): string {
  return quoteBytes(utf8(text));
}

/** Removes a pair of quotation marks, plain or typographic, that encloses the whole text. */
export function unquoted(text: string): string {
  return text.replace(/^(?:"([^"]*)"|'([^']*)'|“([^”]*)”|‘([^’]*)’)$/, "$1$2$3$4");
}

function quoteCharacter(character: string): string {
  const short = SHORT_ESCAPES[character];
  if (short !== undefined) return short;
  // This regular expression is slow to compile, so it is not a module-level constant.
  if (/^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(character)) return character;
  const code = character.codePointAt(0) ?? 0;
  if (code < 0x80) return `\\x${hex(code, 2)}`;
  return code < 0x10000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`;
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

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, "0");
}

/** Formats a 64-bit ID as it appears in keys, URLs and logs: unsigned, lowercase hexadecimal without padding. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}
