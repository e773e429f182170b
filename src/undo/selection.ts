// Which keys a command concerns: a prefix or a single key, optionally narrowed by a regular expression.

import type { KeyRange } from "#base";
import { rangeOf } from "#client";

export interface Selection extends KeyRange {
  /** Whether a key of the range is selected. */
  has(key: Uint8Array): boolean;
}

export function prefixSelection(prefix: Uint8Array): Selection {
  const { key, end } = rangeOf(prefix, { prefix: true });
  return { key, rangeEnd: end, has: () => true };
}
