// Encodes and validates the JSON of auto-join's reports and file, and of the history record. IDs are 64-bit
// numbers, so they are written as hexadecimal strings.

import { hexId, isObject, parseJson } from "#cluster";

/** Returns the typed value, or undefined if the input has another shape. */
export type Reader<T> = (value: unknown) => T | undefined;

export function encode(value: object): string {
  return JSON.stringify(value, (_, field: unknown) => (typeof field === "bigint" ? hexId(field) : field));
}

/** Returns undefined if the string is not JSON, or if `read` rejects it. */
export function decode<T>(json: string, read: Reader<T>): T | undefined {
  const value = parseJson(json);
  return value === undefined ? undefined : read(value);
}

export const text: Reader<string> = (value) => (typeof value === "string" ? value : undefined);

export const flag: Reader<boolean> = (value) => (typeof value === "boolean" ? value : undefined);

/** Zero means "no member" in Raft, so it is not a valid ID. */
export const id: Reader<bigint> = (value) =>
  typeof value === "string" && /^[1-9a-f][0-9a-f]{0,15}$/.test(value) ? BigInt(`0x${value}`) : undefined;

export function oneOf<T extends string>(...choices: T[]): Reader<T> {
  return (value) => choices.find((choice) => choice === value);
}

/** Reads a field that older releases do not write. */
export function orElse<T, Missing>(read: Reader<T>, missing: Missing): Reader<T | Missing> {
  return (value) => (value === undefined || value === null ? missing : read(value));
}

export function arrayOf<T>(read: Reader<T>): Reader<T[]> {
  return (value) => {
    const items = Array.isArray(value) ? value.map(read) : undefined;
    return items?.every((item) => item !== undefined) ? items : undefined;
  };
}

export function objectOf<T extends object>(
  fields: { readonly [Name in keyof T]: Reader<T[Name]> },
): Reader<T> {
  return (value) => {
    if (!isObject(value)) return undefined;
    const entries = Object.entries<Reader<unknown>>(fields).map(([name, read]) => [name, read(value[name])]);
    return entries.every(([, field]) => field !== undefined) ? (Object.fromEntries(entries) as T) : undefined;
  };
}
