// Reads a YAML or JSON file that contains one mapping, and records each entry's line for error messages.
//
// Like etcd, it uses YAML 1.1, where `yes` is true, `0100` is octal and `<<` merges. Dates and sexagesimal
// numbers stay strings. Unlike etcd, it rejects duplicate keys and any document after the first.

import { createRequire } from "node:module";
import type { DocumentOptions, LineCounter, ParseOptions, SchemaOptions } from "yaml";
import { errorText, isRaw, rawText, utf8Text, utf16Text } from "#base";
import { ConfigError, orConfigError } from "#config";

export interface YamlEntry {
  /** The key as written in the file. */
  readonly key: string;
  /** Integers are bigints. */
  readonly value: unknown;
  /** The line number, starting at 1. */
  readonly line: number;
}

export type ReadFile = (path: string) => Buffer;

type Yaml = typeof import("yaml");

/**
 * Returns the entries by lowercase key, because keys are case-insensitive, as in etcd.
 * @throws ConfigError with the path, line and reason
 */
export function readYamlFile(path: string, read: ReadFile): Map<string, YamlEntry> {
  const text = readText(path, read);
  // Loading the parser takes tens of milliseconds, and most members start without a file.
  const yaml = createRequire(import.meta.url)("yaml") as Yaml;
  const lines = new yaml.LineCounter();
  const document = yaml.parseDocument(text, optionsOf(yaml, lines));
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined) throw syntaxError(path, lines.linePos(problem.pos[0]).line, problem);
  const { contents } = document;
  if (contents === null) return new Map();
  if (!yaml.isMap(contents)) {
    throw new ConfigError(`${path}:1: not a mapping: write one "name: value" per setting`);
  }
  const places = contents.items.flatMap(({ key }): [string, number][] =>
    yaml.isScalar(key) ? [[String(key.value), lines.linePos(key.range?.[0] ?? 0).line]] : [],
  );
  return entriesOf(plainOf(path, document), new Map(places));
}

/** Decodes the file as UTF-8 or UTF-16, removes a byte order mark, and normalizes the line endings. */
function readText(path: string, read: ReadFile): string {
  const bytes = orConfigError(
    () => read(path),
    (error) => errorText(error, path),
  );
  const text = utf16Text(bytes) ?? rawText(bytes);
  if (!isRaw(text) && !text.includes("\0")) {
    // Text copied from a web page has no-break spaces where YAML needs spaces.
    const spaced = text.replace(/(^|:)\u00a0+/gm, (found) => found.replaceAll("\u00a0", " "));
    return spaced.replace(/^\ufeff/, "").replace(/\r\n?/g, "\n");
  }
  const line = utf8Text(bytes)
    .split(/[\0\ufffd]/, 1)[0]
    .split(/\r\n?|\n/).length;
  throw new ConfigError(`${path}:${line}: invalid leading UTF-8 octet: save the file as UTF-8`);
}

function optionsOf(yaml: Yaml, lineCounter: LineCounter): ParseOptions & DocumentOptions & SchemaOptions {
  return {
    version: "1.1",
    customTags: (tags) =>
      tags.flatMap((tag) => {
        if (typeof tag === "string") return tag;
        return isTime(tag) ? [] : withDigits(tag);
      }),
    intAsBigInt: true,
    uniqueKeys: (a, b) =>
      yaml.isScalar(a) && yaml.isScalar(b) && String(a.value).toLowerCase() === String(b.value).toLowerCase(),
    lineCounter,
    prettyErrors: false,
    logLevel: "error",
  };
}

function isTime({ tag, format }: { tag: string; format?: string }): boolean {
  return tag === "tag:yaml.org,2002:timestamp" || format === "TIME";
}

/**
 * The yaml package parses `e1` and `.` as floats. In YAML they are strings, such as a member name or a path.
 */
function withDigits<T extends object>(tag: T): T {
  const { tag: kind, test } = tag as { tag?: string; test?: RegExp };
  if (kind !== "tag:yaml.org,2002:float" || test === undefined) return tag;
  // The letters allow .inf and .nan.
  return { ...tag, test: new RegExp(`^(?=[-+]?\\.?[0-9inIN])${test.source.slice(1)}`, test.flags) };
}

function syntaxError(path: string, line: number, problem: { code: string; message: string }): ConfigError {
  switch (problem.code) {
    case "DUPLICATE_KEY":
      return new ConfigError(`${path}:${line}: duplicate key: remove one of the two`);
    case "MULTIPLE_DOCS":
      return new ConfigError(
        `${path}:${line}: a second YAML document starts here: the configuration must be a single document`,
      );
    default:
      return new ConfigError(`${path}:${line}: invalid YAML or JSON: ${problem.message}`);
  }
}

/** Converts the mapping to plain objects. Aliases are expanded up to the yaml package's limit. */
function plainOf(path: string, document: { toJS(): unknown }): Record<string, unknown> {
  try {
    return document.toJS() as Record<string, unknown>;
  } catch (error) {
    // An alias has no anchor, or nested aliases would expand to an excessive size.
    if (!(error instanceof ReferenceError)) throw error;
    throw new ConfigError(`${path}: ${error.message}`);
  }
}

/** Pairs each entry with the line of its key. A merged key gets the line of `<<`. */
function entriesOf(plain: Record<string, unknown>, lines: ReadonlyMap<string, number>) {
  const entries = Object.entries(plain).map(([key, value]): [string, YamlEntry] => {
    return [key.toLowerCase(), { key, value, line: lines.get(key) ?? lines.get("<<") ?? 1 }];
  });
  return new Map(entries);
}
