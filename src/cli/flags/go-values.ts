// Parses the booleans, integers and lists on etcd's command lines as Go's standard library does, so that the
// same input is accepted. The error messages are Go's too, because scripts compare them.

import { ValueError } from "#base";

const TRUE = new Set(["1", "t", "T", "true", "TRUE", "True"]);
const FALSE = new Set(["0", "f", "F", "false", "FALSE", "False"]);

export function parseBool(text: string): boolean {
  if (TRUE.has(text)) return true;
  if (FALSE.has(text)) return false;
  throw new ValueError(`strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
}

/** Calls `parse`, and converts its ValueError to the error that `rejection` builds from the reason. */
export function parsed<T>(text: string, parse: (text: string) => T, rejection: (reason: string) => Error): T {
  try {
    return parse(text);
  } catch (error) {
    throw error instanceof ValueError ? rejection(error.message) : error;
  }
}

const INT64_MIN = -(1n << 63n);
const INT64_MAX = (1n << 63n) - 1n;

/**
 * Parses a signed 64-bit integer.
 * @param base 0 infers the base from a prefix (0x, 0o, 0b or 0), as for flags; 10 and 16 allow only digits
 */
export function parseInt64(text: string, base: 0 | 10 | 16 = 10): bigint {
  const value = integer(text, base, "ParseInt", true);
  if (value < INT64_MIN || value > INT64_MAX) throw rangeError("ParseInt", text);
  return value;
}

/** Parses an unsigned integer of `bits` bits. `base` is as in `parseInt64`. */
export function parseUint(text: string, base: 0 | 10 | 16 = 10, bits: 32 | 64 = 64): bigint {
  const value = integer(text, base, "ParseUint", false);
  if (value >= 1n << BigInt(bits)) throw rangeError("ParseUint", text);
  return value;
}

function rangeError(reader: string, text: string): ValueError {
  return new ValueError(`strconv.${reader}: parsing ${JSON.stringify(text)}: value out of range`);
}

function integer(text: string, base: 0 | 10 | 16, reader: string, signed: boolean): bigint {
  const sign = signed ? (/^[+-]/.exec(text)?.[0] ?? "") : "";
  const body = text.slice(sign.length);
  const digits = base === 16 ? (/^[0-9a-f]+$/i.test(body) ? `0x${body}` : "") : numeral(body, base);
  if (digits === "")
    throw new ValueError(`strconv.${reader}: parsing ${JSON.stringify(text)}: invalid syntax`);
  const value = BigInt(digits);
  return sign === "-" ? -value : value;
}

function numeral(written: string, base: 0 | 10): string {
  // Go allows underscores, as in 1_000 and 0x_ff, only when the base is inferred.
  const body =
    base === 0 && /^(0[xob]?_?)?[0-9a-f]+(_[0-9a-f]+)*$/i.test(written)
      ? written.replaceAll("_", "")
      : written;
  if (/^[0-9]+$/.test(body)) {
    // A leading zero means octal, so 08 is invalid.
    if (base === 10 || !/^0./.test(body)) return body;
    return /^[0-7]+$/.test(body) ? `0o${body.slice(1)}` : "";
  }
  if (base === 0 && /^0(x[0-9a-f]+|o[0-7]+|b[01]+)$/i.test(body)) return body.toLowerCase();
  return "";
}

/**
 * Converts a 64-bit integer to a number, clamped to ±(2^53 - 1). Comparisons with realistic values are
 * unaffected.
 */
export function clampToNumber(value: bigint): number {
  const limit = BigInt(Number.MAX_SAFE_INTEGER);
  return Number(value > limit ? limit : value < -limit ? -limit : value);
}

/**
 * Splits a list at commas and newlines. An empty string is an empty list. Quoted items may contain commas, as
 * in CSV.
 */
export function splitList(text: string): string[] {
  if (text === "") return [];
  const parts: string[] = [];
  for (const found of `,${text}`.matchAll(/[,\r\n](?:"((?:[^"]|"")*)"|([^,\r\n]*))/g)) {
    parts.push(found[1] === undefined ? found[2] : found[1].replaceAll('""', '"'));
  }
  return parts;
}
