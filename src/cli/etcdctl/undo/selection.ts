// Which keys a command concerns: a prefix or a single key, optionally narrowed by a regular expression.

import type { KeyRange } from "#backup";
import { errorText, rawBytes, utf8Text } from "#base";
import { rangeOf } from "#client";
import { badArgs, type Invocation } from "../../command/command.js";
import { type Flag, flag } from "../../flags/index.js";

export interface Selection extends KeyRange {
  /** Whether a key of the range is selected. */
  has(key: Uint8Array): boolean;
}

export const SELECTION_FLAGS: readonly Flag[] = [
  flag("exact", false, "take the argument as a single key instead of a prefix"),
  flag("match", "", "select only the keys that match this regular expression"),
];

export function prefixSelection(prefix: Uint8Array): Selection {
  const { key, end } = rangeOf(prefix, { prefix: true });
  return { key, rangeEnd: end, has: () => true };
}

export function selectionOf(command: string, { args, flags }: Invocation): Selection {
  if (args.length !== 1) throw badArgs(`${command} takes one prefix; '' selects all keys`);
  const isExact = flags.bool("exact");
  if (isExact && args[0] === "") throw badArgs("--exact needs a key that is not empty");
  const { key, end } = rangeOf(rawBytes(args[0]), { prefix: !isExact });
  try {
    const pattern = new RegExp(flags.text("match"), "s");
    return { key, rangeEnd: end, has: (one) => pattern.test(utf8Text(one)) };
  } catch (error) {
    throw badArgs(`--match: ${errorText(error)}`);
  }
}
