// Helpers for keys and values, which are bytes. The web console represents them as binary strings with one
// character per byte, because those sort and concatenate like the bytes, and `btoa` and `atob` convert them
// to and from base64.

export type Bytes = string;

/** The keys from `start` (inclusive) to `end` (exclusive). */
export interface Range {
  readonly start: Bytes;
  readonly end: Bytes;
}

/** Sorts after every key, because no byte maps to this character. */
export const LAST: Bytes = "\uffff";
export const EVERYTHING: Range = { start: "\0", end: LAST };

const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function bytesOf(text: string): Bytes {
  const bytes = new TextEncoder().encode(text);
  let out = "";
  for (let i = 0; i < bytes.length; i += 8192) out += String.fromCharCode(...bytes.subarray(i, i + 8192));
  return out;
}

/**
 * Decodes UTF-8. Returns undefined for invalid UTF-8, and for control characters other than tabs and line
 * breaks.
 */
export function textOf(bytes: Bytes): string | undefined {
  if (/[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/.test(bytes)) return undefined;
  try {
    return STRICT.decode(Uint8Array.from(bytes, (char) => char.charCodeAt(0)));
  } catch {
    return undefined;
  }
}

/** The end of the range of all keys that begin with `prefix`. */
export function prefixEnd(prefix: Bytes): Bytes {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix.charCodeAt(i);
    if (byte < 0xff) return prefix.slice(0, i) + String.fromCharCode(byte + 1);
  }
  return LAST;
}

export function prefixed(prefix: Bytes): Range {
  return { start: prefix === "" ? "\0" : prefix, end: prefixEnd(prefix) };
}

/**
 * The directory below `prefix` that contains a key. It ends at the next "/", not counting a leading one.
 * Undefined if there is no such "/".
 */
export function folderOf(key: Bytes, prefix: Bytes): Bytes | undefined {
  const slash = key.indexOf("/", prefix.length + 1);
  return slash < 0 ? undefined : key.slice(0, slash + 1);
}

/** The intersection of two ranges, which may be empty. */
export function common(a: Range, b: Range): Range {
  return { start: [a.start, b.start].sort()[1], end: [a.end, b.end].sort()[0] };
}

/** The parts of the ranges that have a prefix. */
export function within(prefix: Bytes, ranges: readonly Range[]): Range[] {
  return ranges.map((one) => common(one, prefixed(prefix))).filter(({ start, end }) => start < end);
}

/** Encodes a range as the fields of a request. */
export function rangeFields({ start, end }: Range): { key: string; range_end: string } {
  return { key: btoa(start), range_end: btoa(end === LAST ? "\0" : end) };
}

/** A hex dump, with the offset, the bytes and their characters on each line. */
export function hexDump(bytes: Bytes): string {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const part = bytes.slice(at, at + 16);
    const hex = Array.from(part, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex.padEnd(47)}  ${part.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}

/**
 * Pretty-prints JSON, or returns undefined if the string is not JSON. Numbers and strings are copied
 * verbatim, because parsing would round large numbers.
 */
export function indentedJson(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let [out, depth, last] = ["", 0, ""];
  const line = (): string => `\n${"  ".repeat(depth)}`;
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g)) {
    const isClosing = token === "}" || token === "]";
    if (isClosing) depth--;
    if (isClosing ? last !== "{" && last !== "[" : last === "{" || last === "[" || last === ",")
      out += line();
    out += token === ":" ? ": " : token;
    if (token === "{" || token === "[") depth++;
    last = token;
  }
  return out;
}
