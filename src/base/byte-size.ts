// Parses the sizes that people write in flags, with decimal or binary units.

import { ValueError } from "./duration.js";
import { quoteText } from "./quote.js";

/** A number of bytes with an optional unit, as in 500KB, 2MiB or, as in Kubernetes, 500M and 2Gi. @throws ValueError */
export function parseBytes(text: string): number {
  const [, number, unit, binary] =
    /^(\d+|\d*\.\d+)\s*(?:([kmgt])(i)?)?b?$/.exec(text.trim().toLowerCase()) ?? [];
  if (number === undefined)
    throw new ValueError(`${quoteText(text)} is not a number of bytes, such as 500KB or 2MiB`);
  const power = unit === undefined ? 0 : "kmgt".indexOf(unit) + 1;
  return Number(number) * (binary === undefined ? 1000 : 1024) ** power;
}
