// Quotes strings like Go's strconv.Quote, so that our messages and tool output match etcd's.

import { utf8, utf8Text } from "./bytes.js";
import { sequenceLength } from "./raw-text.js";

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
  let text = '"';
  for (let at = 0; at < bytes.length;) {
    const size = sequenceLength(bytes, at);
    text += size > 1 ? quoteCharacter(utf8Text(bytes.subarray(at, at + size))) : quoteByte(bytes[at]);
    at += size || 1;
  }
  return `${text}"`;
}

export function quoteText(text: string): string {
  return quoteBytes(utf8(text));
}

/** Removes a pair of quotation marks, plain or typographic, that encloses the whole text. */
export function unquoted(text: string): string {
  return text.replace(/^(?:"([^"]*)"|'([^']*)'|“([^”]*)”|‘([^’]*)’)$/, "$1$2$3$4");
}

/** Filled on demand. Without it, `etcdctl get -w fields` takes a second for each megabyte of binary values. */
const QUOTED_BYTES = new Array<string | undefined>(256);

/** Quotes an ASCII character, or a byte that is not valid UTF-8. */
function quoteByte(byte: number): string {
  QUOTED_BYTES[byte] ??= byte < 0x80 ? quoteCharacter(String.fromCharCode(byte)) : `\\x${hex(byte, 2)}`;
  return QUOTED_BYTES[byte];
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

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, "0");
}

/** Formats a 64-bit ID as it appears in keys, URLs and logs: unsigned, lowercase hexadecimal without padding. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}
