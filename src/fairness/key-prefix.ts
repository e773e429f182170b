// Finds the prefix of a key that identifies its application, such as /registry/pods/. The usage table
// (usage.ts) groups each client's load by this prefix.

import { PREFIX_BYTES_MAX } from "./limits.js";

const SLASH = 0x2f;
/** Segments of a path that belong to the prefix, as in /registry/pods/. */
const SEGMENTS_MAX = 2;
/** A shorter run of letters is more likely the start of a random id than a name. */
const WORD_BYTES_MIN = 3;

/**
 * The length of the prefix of the key `bytes[start, end)`: up to its second slash, or its only one, not
 * counting a leading slash. Of a key without one, the leading word. The prefix is printable ASCII, and may be
 * empty.
 */
export function prefixLength(bytes: Uint8Array, start: number, end: number): number {
  const last = Math.min(end, start + PREFIX_BYTES_MAX);
  const first = start < last && bytes[start] === SLASH ? start + 1 : start;
  let pathEnd = 0;
  let segments = 0;
  for (let at = first; at < last && bytes[at] > 0x20 && bytes[at] < 0x7f; at++) {
    if (bytes[at] !== SLASH) continue;
    pathEnd = at + 1;
    if (++segments === SEGMENTS_MAX) break;
  }
  if (segments > 0) return pathEnd - start;
  let wordEnd = first;
  while (wordEnd < last && isLetter(bytes[wordEnd])) wordEnd++;
  return (wordEnd - first >= WORD_BYTES_MIN ? wordEnd : first) - start;
}

function isLetter(byte: number): boolean {
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x7a;
}
