// Formats keys for display in the web console and for its URL fragment. A displayed key fits on one line, and
// two different keys never look the same.

import { type Bytes, EVERYTHING, LAST, prefixEnd, type Range, textOf } from "./bytes.js";
import { type Child, h } from "./dom.js";

const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}␣]|(?! )\p{Zs}/gu;
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefe\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
/** Characters in values that are invisible, or that change the text direction. */
const UNSEEN = /([\u061c\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff])/;

/**
 * Formats a key. Invisible and direction-changing characters are escaped, and leading or trailing spaces
 * become ␣.
 */
export function printableKey(key: Bytes): string {
  const text = textOf(key);
  if (text === undefined)
    return key.replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return text
    .replace(INVISIBLE, (char) => `\\u{${char.codePointAt(0)!.toString(16)}}`)
    .replace(/^ +| +$/g, (spaces) => "␣".repeat(spaces.length));
}

/**
 * Like `printableKey`, but isolates each path segment, so that right-to-left scripts do not reorder the
 * segments.
 */
export function shownName(name: string): Child {
  if (!RIGHT_TO_LEFT.test(name)) return name;
  return h("span", {}, ...name.split(/(\/)/).map((part) => (part === "/" ? part : h("bdi", {}, part))));
}

/**
 * Renders a value. Invisible characters get a label and cannot affect the text after them, and copying yields
 * the exact value.
 */
export function shownText(text: string): Child[] {
  return text.split(UNSEEN).map((part, i) => {
    if (i % 2 === 0) return part;
    const code = `U+${part.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}`;
    return h("span", { class: "unseen", "data-code": code }, part);
  });
}

export function isSingle({ start, end }: Range): boolean {
  return end === `${start}\0`;
}

/** Whether a range is exactly the keys that have its start as a prefix. */
export function isPrefix({ start, end }: Range): boolean {
  return start !== EVERYTHING.start && end === prefixEnd(start);
}

/** Describes the range of a permission. */
export function nameOfRange(keys: Range): string {
  const { start, end } = keys;
  if (start === EVERYTHING.start && end === LAST) return "all keys";
  if (isSingle(keys)) return printableKey(start);
  if (isPrefix(keys)) return `${printableKey(start)}…`;
  return `${printableKey(start)} to ${end === LAST ? "the last" : printableKey(end)}`;
}

/** The URL fragment of a key. @param revision the revision to show; undefined means the current one */
export function addressOf(key: Bytes, revision?: number): string {
  return `#/keys/${encodeURIComponent(key)}${revision === undefined ? "" : `?revision=${revision}`}`;
}

/** The URL fragment of the keys with a prefix. */
export function addressOfPrefix(prefix: Bytes): string {
  return `${addressOf(prefix)}/`;
}

/** The URL fragment of the sizes below a prefix. */
export function addressOfSizes(prefix: Bytes): string {
  return `#/keys/?sizes=${encodeURIComponent(prefix)}`;
}

/** A link to a key. @param revision the revision to show; undefined means the current one */
export function keyLink(key: Bytes, revision?: number): HTMLElement {
  return h("a", { href: addressOf(key, revision) }, shownName(printableKey(key)));
}

/** A link to the history of a prefix. Its label names the prefix, because a page can have many of them. */
export function historyLink(prefix: Bytes): HTMLElement {
  const label = `History of ${printableKey(prefix) || "all keys"}`;
  return h("a", { class: "history-link", href: addressOfHistory(prefix), "aria-label": label }, "History");
}

/** The URL fragment of the history of a prefix. @param upTo the newest revision; undefined means no limit */
export function addressOfHistory(prefix: Bytes, upTo?: number): string {
  return `#/keys/?history=${encodeURIComponent(prefix)}${upTo === undefined ? "" : `&revision=${upTo}`}`;
}
