// Splits the input lines of `etcdctl txn` and `etcdctl watch -i` into words, as etcd does. Single quotes are
// literal, and double quotes support Go's escapes. Words may contain arbitrary bytes; see base/raw-text.ts.

import { ExitCode, ExitError, rawBytes, rawText, SHORT_ESCAPES, utf8 } from "#base";

/** Only ASCII whitespace separates words. */
const WORD = /"(?:\\.|[^"\\])*"|'[^']*'|[^\t\n\f\r '"][^\t\n\f\r ]*/g;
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
  const bytes: number[] = [];
  const body = quoted.slice(1, -1);
  for (let at = 0; at < body.length; ) {
    if (body[at] !== "\\") {
      const character = String.fromCodePoint(body.codePointAt(at) ?? 0);
      bytes.push(...rawBytes(character));
      at += character.length;
      continue;
    }
    const found =
      /^\\(?:x([0-9a-fA-F]{2})|([0-3][0-7]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([abfnrtv\\"]))/.exec(
        body.slice(at),
      );
    if (found === null) return undefined;
    const [all, hex, octal, short, long, simple] = found;
    if (hex !== undefined) bytes.push(Number.parseInt(hex, 16));
    else if (octal !== undefined) bytes.push(Number.parseInt(octal, 8));
    else if (simple !== undefined) bytes.push(...utf8(SIMPLE.get(simple)!));
    else {
      const code = Number.parseInt(short ?? long, 16);
      if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return undefined;
      bytes.push(...utf8(String.fromCodePoint(code)));
    }
    at += all.length;
  }
  return rawText(Uint8Array.from(bytes));
}
