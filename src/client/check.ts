// Runtime checks of arguments, for callers that do not use TypeScript. An invalid argument throws a TypeError
// before anything is sent. The message names the argument, what was expected, and what was passed.

import { utf8 } from "#base";
import type { LeaseId } from "#proto";

/** A key or value. A string is encoded as UTF-8. */
export type BytesLike = string | Uint8Array;

const INT64_MAX = (1n << 63n) - 1n;

/** Converts a key or value to bytes. `what` names the argument in the error. */
export function bytesOf(value: BytesLike, what: string): Uint8Array {
  if (typeof value === "string") return utf8(value);
  if (value instanceof Uint8Array) return value;
  throw mustBe(what, "a string or a Uint8Array", value);
}

/** Checks an optional integer, and returns 0 if it is absent. */
export function numberOption(value: number | undefined, what: string): number {
  return value === undefined ? 0 : wholeNumber(value, what);
}

export function wholeNumber(value: number, what: string): number {
  if (Number.isSafeInteger(value)) return value;
  throw mustBe(what, "a whole number", value);
}

/** Checks the TTL of a lock, a leadership or a registration. */
export function secondsOf(value: number, what: string): number {
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw mustBe(what, "a whole number of seconds, more than 0", value);
}

export function checkFunction(value: unknown, what: string): void {
  if (typeof value !== "function") throw mustBe(what, "a function", value);
}

export function leaseIdOf(value: LeaseId): LeaseId {
  if (typeof value === "bigint" && value <= INT64_MAX && value >= -INT64_MAX - 1n) return value;
  throw mustBe("the lease", "the id that `lease.grant` returned, a bigint", value);
}

/** Checks a member id, as returned by `cluster.list`. */
export function memberIdOf(value: bigint): bigint {
  if (typeof value === "bigint" && value >= 0n && value < 1n << 64n) return value;
  throw mustBe("the member id", "the `id` that `cluster.list` returned, a bigint", value);
}

/** Returns the entry of `table` with this name, or throws an error that lists the valid names. */
export function choice<T>(table: Readonly<Record<string, T>>, name: string, what: string): T {
  if (Object.hasOwn(table, name)) return table[name];
  const names = Object.keys(table).map((key) => JSON.stringify(key));
  throw mustBe(what, `one of ${names.join(", ")}`, name);
}

export function textOf(value: string, what: string): string {
  if (typeof value === "string") return value;
  throw mustBe(what, "a string", value);
}

/** Checks a duration in milliseconds. Infinity is allowed. */
export function duration(value: number, what: string): number {
  if (typeof value === "number" && !Number.isNaN(value)) return value;
  throw mustBe(what, "a number of milliseconds", value);
}

/** Checks a positive duration in milliseconds. Infinity is allowed. */
export function milliseconds(value: number, what: string): number {
  if (typeof value === "number" && value > 0) return value;
  throw mustBe(what, "a number of milliseconds, more than 0", value);
}

export function mustBe(what: string, wanted: string, value: unknown): TypeError {
  return new TypeError(`${what} must be ${wanted}, not ${describe(value)}`);
}

/** Rejects a string in a place where it is probably a password, a token or a key, without quoting it. */
export function rejectSecretText(value: unknown, what: string, wanted: string): void {
  if (typeof value === "string") throw new TypeError(`${what} must be ${wanted}, not a string`);
}

function describe(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "number") return `the number ${value}`;
  if (typeof value === "bigint") return `the bigint ${value}n`;
  if (typeof value === "boolean") return String(value);
  return Array.isArray(value) ? "an array" : `${typeof value === "object" ? "an" : "a"} ${typeof value}`;
}
