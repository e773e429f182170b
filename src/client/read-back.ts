// Decides whether a JSON text may be stored under a schema that transforms its input. A schema that turns seconds
// into milliseconds accepts its own output, so a value that was read and is written again would grow each time.

import { isDeepStrictEqual } from "node:util";
import { errorText } from "#base";
import { atOnce } from "./schema.js";

/**
 * Accepts a text that reads back as itself, that the schema only normalizes, or that has evidently the form of the
 * schema's input instead of its output.
 * @param read parses a text, and applies the schema
 * @throws TypeError for any other text
 */
export function checkReadBack(written: string, read: (text: string) => unknown): void {
  let value: unknown;
  try {
    value = atOnce(read(written));
  } catch (cause) {
    throw new TypeError(`the value could not be read back: ${errorText(cause)}`, { cause });
  }
  const once = textOf(() => value);
  if (once === undefined || once === written) return;
  const twice = textOf(() => read(once));
  if (twice === once || (twice === undefined && !isDeepStrictEqual(shapeOf(once), shapeOf(written)))) return;
  throw new TypeError(
    "the value would read back as another one, because the schema converts it at each read; write the stored form with json(), or use a codec that converts both ways",
  );
}

/** Returns undefined if the schema rejects its input, or if its output has no JSON form, as with a bigint. */
function textOf(output: () => unknown): string | undefined {
  try {
    return JSON.stringify(output());
  } catch {
    return undefined;
  }
}

/** Replaces each string, number and boolean with the name of its type. */
function shapeOf(text: string): unknown {
  return JSON.parse(text, (_name, part: unknown) => (typeof part === "object" ? part : typeof part));
}
