// The definition of a command-line flag, and the container for parsed values. Each flag is declared once,
// with its name, type, default and description. The parser, the environment variables, the help and the
// documentation are all derived from that declaration.

import { formatDuration, isRaw, parseDuration, splitAddresses, ValueError } from "#base";
import * as go from "./go-values.js";

/** The type of a flag. `int` and `uint` are clamped to ±(2^53 - 1), and durations are in nanoseconds. */
export type FlagType = "string" | "bool" | "int" | "uint" | "uint32" | "duration" | "list" | "enum";
export type FlagValue = string | boolean | number | readonly string[];

/** With `addUnlessNone`, the word `none` clears the earlier entries. */
export type RepeatPolicy = "last" | "add" | "addUnlessNone";

/** One second as the value of a duration flag. */
export const SECOND = 1e9;

export interface Flag {
  readonly name: string;
  /** The one-letter form, in the tools that have short flags. */
  readonly short?: string;
  readonly type: FlagType;
  readonly default: FlagValue;
  /** The values of an enum, in lowercase. For other types, the values that shell completion suggests. */
  readonly values?: readonly string[];
  readonly help: string;
  /** Omits the flag from the help of individual commands. */
  readonly hidden?: boolean;
  /** Whether an empty string means the default, as it does for every enum. */
  readonly emptyIsDefault?: boolean;
  /** If it is set, an empty or blank value is an error with this remedy, also in a variable. */
  readonly remedyIfEmpty?: string;
  /** What a repetition does. By default, lists add up, and the last value of any other flag counts. */
  readonly repeat?: RepeatPolicy;
  /** Replaces the type's parser. It throws a ValueError for an invalid value. */
  readonly parse?: (text: string) => FlagValue;
}

/**
 * Declares a flag. Its type is inferred from the default: string, bool, int for a number, or list for an
 * array.
 */
export function flag(name: string, fallback: FlagValue, help: string, more: Partial<Flag> = {}): Flag {
  return { name, type: typeOf(fallback), default: fallback, help, ...more };
}

function typeOf(value: FlagValue): FlagType {
  if (typeof value === "string") return "string";
  if (typeof value === "boolean") return "bool";
  return typeof value === "number" ? "int" : "list";
}

/**
 * Parses a flag's value.
 * @throws ValueError
 */
export function parseValue(flag: Flag, text: string): FlagValue {
  // Node replaces invalid UTF-8 in environment variables with U+FFFD.
  if (isRaw(text) || text.includes("\ufffd")) throw new ValueError("the value has bytes that are not UTF-8");
  requireContent(flag, text);
  if (text === "" && (flag.type === "enum" || flag.emptyIsDefault === true)) return flag.default;
  if (flag.parse !== undefined) return flag.parse(text);
  switch (flag.type) {
    case "string":
      return text;
    case "bool":
      return go.parseBool(text);
    case "int":
      return go.clampToNumber(go.parseInt64(text, 0));
    case "uint":
      return go.clampToNumber(go.parseUint(text, 0));
    case "uint32":
      return go.clampToNumber(go.parseUint(text, 0, 32));
    case "duration":
      return parseDuration(text);
    case "list":
      return tidyList(go.splitList(text));
    case "enum":
      if (flag.values?.includes(text.toLowerCase())) return text.toLowerCase();
      throw new ValueError("invalid value");
  }
}

export class EmptyValueError extends ValueError {}

/** @throws EmptyValueError if the flag needs a value, and the text has nothing but separators */
export function requireContent({ remedyIfEmpty }: Flag, text: string): void {
  if (remedyIfEmpty !== undefined && /^[\s,"]*$/.test(text))
    throw new EmptyValueError(
      `the value is empty, which is rejected because an unset variable would look the same. ${remedyIfEmpty}`,
    );
}

/** The `parse` function for a list of endpoints. */
export function parseEndpoints(text: string): FlagValue {
  return go.splitList(text).flatMap(splitAddresses);
}

/** Trims the items of a list, and drops the empty ones that an extra comma leaves. */
export function tidyList(parts: readonly string[]): string[] {
  return parts.map((part) => part.trim()).filter((part) => part !== "");
}

/** Formats a value for the help and the logs. */
export function formatValue(flag: Flag, value: FlagValue): string {
  if (flag.type === "duration") return formatDuration(value as number);
  return Array.isArray(value) ? `[${value.join(",")}]` : String(value);
}

/** Whether the value is its type's zero value. The help omits such a default. */
export function isZero(value: FlagValue): boolean {
  return value === "" || value === false || value === 0 || (Array.isArray(value) && value.length === 0);
}

export function envName(prefix: string, flag: Flag): string {
  return `${prefix}_${flag.name.toUpperCase().replaceAll("-", "_")}`;
}

/**
 * The parsed values, by flag name. Reading an unknown flag, or reading a flag as the wrong type, is a bug and
 * throws.
 */
export class FlagValues {
  /** The values of each flag on the command line, in their order. */
  readonly occurrences = new Map<string, FlagValue[]>();
  private readonly rows = new Map<string, Flag>();
  private readonly values = new Map<string, FlagValue>();

  constructor(flags: readonly Flag[]) {
    for (const flag of flags) this.rows.set(flag.name, flag);
  }

  get flags(): Flag[] {
    return [...this.rows.values()];
  }

  set(name: string, value: FlagValue): void {
    this.values.set(name, value);
  }

  delete(name: string): void {
    this.values.delete(name);
  }

  /** Whether a repetition of the flag has dropped an earlier value, or entries of it. */
  wasReplaced(name: string): boolean {
    const kept = [this.value(name)].flat();
    return (this.occurrences.get(name) ?? []).flat().some((entry) => !kept.includes(entry));
  }

  /** Whether the value was given, rather than being the default. */
  has(name: string): boolean {
    return this.values.has(name);
  }

  flag(name: string): Flag {
    const flag = this.rows.get(name);
    if (flag === undefined) throw new Error(`no flag ${name}`);
    return flag;
  }

  value(name: string): FlagValue {
    return this.values.get(name) ?? this.flag(name).default;
  }

  text(name: string): string {
    return this.typed(name, "string");
  }

  bool(name: string): boolean {
    return this.typed(name, "boolean");
  }

  number(name: string): number {
    return this.typed(name, "number");
  }

  /** Returns a duration in milliseconds, which may be fractional. */
  ms(name: string): number {
    return this.number(name) / 1e6;
  }

  list(name: string): readonly string[] {
    const value = this.value(name);
    if (!Array.isArray(value)) throw new Error(`flag ${name} is not a list`);
    return value;
  }

  private typed<T extends FlagValue>(name: string, type: string): T {
    const value = this.value(name);
    if (typeof value !== type) throw new Error(`flag ${name} is not a ${type}`);
    return value as T;
  }
}
