// Parses the sizes that people write in flags, with decimal or binary units.

import { ValueError } from "./duration.js";
import { quoteText } from "./quote.js";

const UNITS: Readonly<Record<string, number>> = {
  "": 1,
  b: 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  kib: 2 ** 10,
  mib: 2 ** 20,
  gib: 2 ** 30,
};

/** A number of bytes with an optional unit, as in 500KB or 2MiB. @throws ValueError */
export function parseBytes(text: string): number {
  const [, number, unit = ""] = /^(\d+(?:\.\d+)?) ?([a-z]*)$/.exec(text.trim().toLowerCase()) ?? [];
  if (number === undefined || !Object.hasOwn(UNITS, unit))
    throw new ValueError(`${quoteText(text)} is not a number of bytes, such as 500KB or 2MiB`);
  return Number(number) * UNITS[unit];
}
