// Parses --prefix-quotas, whose items look like `/registry/*/=500MB`.

import { errorText, parseBytes, quoteText, rawBytes, unquoted, ValueError } from "#base";

/** Every put is matched against each pattern. */
const PATTERNS_MAX = 8;
const PATTERN_BYTES_MAX = 200;
/** Hardly a key fits into less, so such a size has probably lost its unit. */
const LIMIT_BYTES_MIN = 1000;

/** Returns the rules for mvcc/prefix-table.ts. @throws ValueError */
export function parsePrefixQuotas(
  items: readonly string[] = [],
): { pattern: Uint8Array; limitBytes: number }[] {
  if (items.length > PATTERNS_MAX)
    throw new ValueError(
      `--prefix-quotas takes at most ${PATTERNS_MAX} patterns; cover similar prefixes with *, as in /tenants/*/=500MB`,
    );
  const seen = new Set<string>();
  return items.map((item) => {
    try {
      const [pattern, size] = split(item);
      if (seen.has(pattern)) throw new ValueError("the pattern is given twice");
      seen.add(pattern);
      return { pattern: parsePattern(pattern), limitBytes: parseQuotaSize(size) };
    } catch (error) {
      throw new ValueError(`invalid --prefix-quotas ${quoteText(item)}: ${errorText(error)}`);
    }
  });
}

/** @throws ValueError */
export function parseQuotaSize(text: string): number {
  const bytes = Math.round(parseBytes(text));
  if (bytes < LIMIT_BYTES_MIN || !Number.isSafeInteger(bytes))
    throw new ValueError("a quota must be between 1kB and 9000TB; write it with a unit, as in 500MB");
  return bytes;
}

/** Environment files and manifests pass on the quotes that a shell would remove. */
function split(item: string): [pattern: string, size: string] {
  const text = unquoted(item.trim());
  const at = text.lastIndexOf("=");
  if (at < 0) throw new ValueError("expected PREFIX=SIZE, as in /registry/*/=500MB");
  return [unquoted(text.slice(0, at).trim()), unquoted(text.slice(at + 1).trim())];
}

function parsePattern(text: string): Uint8Array {
  if (text === "")
    throw new ValueError("the prefix is empty; --quota-backend-bytes limits the whole database");
  if (/^["'“‘]/.test(text)) throw new ValueError("the prefix begins with a quotation mark; remove it");
  if (/=\s*[\d.]+\s*[a-z]*[\s;,]/i.test(text))
    throw new ValueError(
      "give each quota as an item of its own; on the command line, separate them with commas",
    );
  if (/\*(?!\/)/.test(text))
    throw new ValueError(
      "* must be followed by /; write /a/*/ for a quota on each prefix below /a/, or /a/ for one on all of it",
    );
  const pattern = rawBytes(text);
  if (pattern.length > PATTERN_BYTES_MAX)
    throw new ValueError(`the prefix is longer than ${PATTERN_BYTES_MAX} bytes`);
  return pattern;
}
