// Parsers for the `etcd` flags whose values have a syntax of their own: URL lists, CORS origins, log outputs,
// log levels, sizes and feature gates. flag-row.ts assigns them to the kinds of settings.

import { type LogLevel, parseBytes, ValueError } from "#base";
import { ALL_GATES, ConfigError, parseMemberUrls } from "#config";
import { JOURNAL } from "#observability";
import {
  clampToNumber,
  type FlagValue,
  parseBool,
  parsed,
  parseUint,
  splitList,
  tidyList,
} from "../flags/index.js";

export function parseUrls(text: string): FlagValue {
  try {
    return parseMemberUrls(text);
  } catch (error) {
    if (error instanceof ConfigError) throw new ValueError(error.message);
    throw error;
  }
}

/** Parses `*` or a list of URLs. */
export function parseOrigins(text: string): FlagValue {
  return text === "" || text === "*" ? ["*"] : parseUrls(text);
}

/** Parses a list and removes duplicates. */
export function parseUnique(text: string): FlagValue {
  return [...new Set(tidyList(splitList(text)))];
}

/**
 * Returns a parser that normalizes the case of `words`. Other input is left unchanged, for later validation.
 */
export function anyCase(...words: readonly string[]): (text: string) => string {
  return (text) => words.find((word) => word.toLowerCase() === text.toLowerCase()) ?? text;
}

const outputOf = anyCase("default", "stdout", "stderr", JOURNAL);

/** Normalizes the names of the standard outputs. Every other name is a file path. */
export function outputsOf(value: FlagValue): string[] {
  return (value as readonly string[]).map(outputOf);
}

const LEVELS: Readonly<Record<string, LogLevel>> = {
  debug: "debug",
  info: "info",
  warn: "warn",
  warning: "warn",
  error: "error",
  dpanic: "fatal",
  panic: "fatal",
  fatal: "fatal",
};

export function parseLevel(text: string): FlagValue {
  const level = text.toLowerCase();
  if (!(level in LEVELS)) throw new ValueError(`unrecognized level: ${JSON.stringify(text)}`);
  return level;
}

export function levelOf(value: FlagValue): LogLevel {
  return LEVELS[String(value)];
}

/**
 * Validates feature gates such as `A=true,B=false`. The value stays a string, so that it prints as it was
 * given.
 */
export function parseGates(text: string): FlagValue {
  readGates(text);
  return text;
}

export function readGates(value: FlagValue): Record<string, boolean> {
  const gates: Record<string, boolean> = {};
  for (const part of tidyList(String(value).split(","))) {
    const at = part.indexOf("=");
    const gate = at < 0 ? part : part.slice(0, at).trim();
    if (at < 0) throw new ValueError(`missing bool value for ${gate}`);
    if (!(gate in ALL_GATES)) throw new ValueError(`unrecognized feature gate: ${gate}`);
    const text = part.slice(at + 1).trim();
    const rejection = (reason: string) => new ValueError(`invalid value of ${gate}=${text}, err: ${reason}`);
    gates[gate] = parsed(text, parseBool, rejection);
  }
  return gates;
}

/** Returns a parser for an unsigned integer, whose error says what to write. */
export function explainedUint(name: string): (text: string) => FlagValue {
  return (text) => {
    try {
      return clampToNumber(parseUint(text, 0));
    } catch (error) {
      if (!(error instanceof ValueError) || error.message.endsWith("value out of range")) throw error;
      throw new ValueError(`parse error: ${digitsRemedy(name, text)}`);
    }
  };
}

/** Says what to write instead of `text`, which is no integer, for the flag of this name. */
export function digitsRemedy(name: string, text: string): string {
  try {
    if (name.endsWith("-bytes")) return `write it in bytes, as ${Math.round(parseBytes(text))}`;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
  }
  return "write only digits, without a unit or separators";
}
