// Splits the input lines of `etcdctl txn` and `etcdctl watch -i` into words, as etcd does. Single quotes are
// literal, and double quotes support Go's escapes. Words may contain arbitrary bytes; see base/raw-text.ts.

import { ExitCode, ExitError, rawBytes, rawText, SHORT_ESCAPES, utf8 } from "#base";

/** Only ASCII whitespace separates words. */
const WORD = /"(?:\\.|[^"\\])*"|'[^']*'|[^\t\n\f\r '"][^\t\n\f\r ]*/g;
/** Text without escapes, a valid escape, or the backslash of an invalid one. */
const PART =
  /([^\\]+)|\\(?:x([0-9a-fA-F]{2})|([0-3][0-7]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([abfnrtv\\"]))?/g;
/** The single-letter escapes, keyed by the letter after the backslash. */
const SIMPLE = new Map(Object.entries(SHORT_ESCAPES).map(([character, written]) => [written[1], character]));

/**
 * Splits a line into words. Spaces inside 'raw' or "escaped" quotes are preserved.
 * @throws ExitError for an invalid escape
 */
export function splitWords(line: string): string[] {
  return (line.match(WORD) ?? []).map((word) => {
    if (word[0] === "'") return word.slice(1, -1);
    const text = word[0] === '"' ? unquote(word) : word;
    if (text === undefined) throw new ExitError(ExitCode.InvalidInput, "invalid syntax");
    return text;
  });
}

/** Decodes a Go string literal in double quotes or backquotes. Returns undefined for an invalid escape. */
export function unquote(quoted: string): string | undefined {
  if (quoted[0] === "`") return quoted.slice(1, -1);
  const parts: Uint8Array[] = [];
  for (const [, plain, hex, octal, short, long, letter] of quoted.slice(1, -1).matchAll(PART)) {
    if (plain !== undefined) parts.push(rawBytes(plain));
    else if (hex !== undefined) parts.push(Uint8Array.of(Number.parseInt(hex, 16)));
    else if (octal !== undefined) parts.push(Uint8Array.of(Number.parseInt(octal, 8)));
    else if (letter !== undefined) parts.push(utf8(SIMPLE.get(letter)!));
    else {
      const code = Number.parseInt(short ?? long, 16);
      if (Number.isNaN(code) || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return undefined;
      parts.push(utf8(String.fromCodePoint(code)));
    }
  }
  return rawText(Buffer.concat(parts));
}
