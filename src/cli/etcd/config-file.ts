// Applies the file given with --config-file: a YAML or JSON mapping whose keys are flag names, in any letter
// case. The value types are etcd's. URL lists are comma-separated strings, log outputs are a list, and a
// string that looks like a number needs quotes. A duration is an integer as in etcd, or has a unit, as in `1h`.
//
// A value of the wrong type is rejected with the file, line, cause and remedy. Unknown keys are ignored as in
// etcd, but reported, because they may be misspelt settings.

import { parseDuration, ValueError } from "#base";
import { ConfigError } from "#embed";
import {
  clampToNumber,
  EmptyValueError,
  type FlagValue,
  type FlagValues,
  parseValue,
  requireContent,
  tidyList,
} from "../flags/index.js";
import type { EtcdFlag } from "./flag-row.js";
import { digitsRemedy } from "./flag-values.js";
import { ETCD_FLAGS } from "./flags.js";
import { type ReadFile, readYamlFile, type YamlEntry } from "./yaml-file.js";

/** The minimum and maximum of each integer type. */
const BOUNDS: Readonly<Partial<Record<EtcdFlag["type"], readonly [min: bigint, max: bigint]>>> = {
  int: [-(1n << 63n), (1n << 63n) - 1n],
  duration: [-(1n << 63n), (1n << 63n) - 1n],
  uint: [0n, (1n << 64n) - 1n],
  uint32: [0n, (1n << 32n) - 1n],
};

/** The durations whose flags are plain integers, each with its unit in nanoseconds. */
const UNITS_NS: Readonly<Record<string, number | undefined>> = {
  "heartbeat-interval": 1e6,
  "election-timeout": 1e6,
  "auth-token-ttl": 1e9,
};

/**
 * A bare number means nanoseconds from `nsMin` on, and also if it is a multiple of `nsStep`, which no usual interval
 * in seconds or milliseconds is. Any other is read as seconds if that gives an hour to a week, or else as an hour.
 */
const BACKUP_INTERVAL = { nsMin: 1e9, nsStep: 5e6, secondsMin: 3600, secondsMax: 7 * 86_400 };

/**
 * Returns a flag's key in the file, where `a.b` means `b` in the mapping `a`. It is empty if there is none.
 */
export function fileKeyOf(flag: EtcdFlag): string {
  return flag.inFile ?? flag.name;
}

/** The keys of the nested mappings that contain settings. */
const SECTIONS = new Set(ETCD_FLAGS.flatMap((flag) => parentsOf(fileKeyOf(flag).toLowerCase())));

function parentsOf(key: string): string[] {
  const parts = key.split(".");
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join("."));
}

export class ConfigFile {
  /**
   * The entries that have not been consumed yet, by lowercase key. Nested entries have keys such as `a.b`.
   */
  private readonly entries = new Map<string, YamlEntry>();

  /** @throws ConfigError */
  constructor(
    readonly path: string,
    read: ReadFile,
  ) {
    for (const [key, entry] of readYamlFile(path, read)) this.add(key, entry);
  }

  private add(key: string, entry: YamlEntry): void {
    if (!SECTIONS.has(key) || entry.value === null) {
      this.entries.set(key, entry);
      return;
    }
    const { value, line } = entry;
    if (typeof value !== "object" || Array.isArray(value)) {
      throw this.mismatch(entry, "a mapping", "write its settings under it, indented");
    }
    for (const [name, inner] of Object.entries(value)) {
      this.add(`${key}.${name.toLowerCase()}`, { key: name, value: inner, line });
    }
  }

  /**
   * Copies the file's settings for `flags` into `values`.
   * @returns the entries with unknown keys
   * @throws ConfigError
   */
  applyTo(values: FlagValues, flags: readonly EtcdFlag[]): YamlEntry[] {
    for (const flag of flags) {
      const key = fileKeyOf(flag).toLowerCase();
      const entry = this.entries.get(key);
      this.entries.delete(key);
      const value = entry && this.read(flag, entry);
      if (value === undefined) continue;
      // An empty list leaves the default in place.
      if (!Array.isArray(value) || value.length > 0) values.set(flag.name, value);
    }
    return [...this.entries.values()].filter(({ key }) => !SECTIONS.has(key.toLowerCase()));
  }

  /**
   * Gives a unit to a `backup-interval` that cannot have been meant as nanoseconds. Retention counts in intervals, so
   * it would expire all earlier backups within seconds. To be called before `applyTo`.
   * @returns the corrected entry, if there is one
   */
  correctBackupInterval(): YamlEntry | undefined {
    const entry = this.entries.get("backup-interval");
    if (entry === undefined || !["number", "bigint"].includes(typeof entry.value)) return undefined;
    const given = Number(entry.value);
    if (given <= 0 || given >= BACKUP_INTERVAL.nsMin || given % BACKUP_INTERVAL.nsStep === 0)
      return undefined;
    const seconds = given <= BACKUP_INTERVAL.secondsMax ? given : 0;
    const corrected = { ...entry, value: `${Math.max(seconds, BACKUP_INTERVAL.secondsMin)}s` };
    this.entries.set("backup-interval", corrected);
    return corrected;
  }

  /** Returns undefined for a key without a value. */
  private read(flag: EtcdFlag, entry: YamlEntry): FlagValue | undefined {
    if (flag.allowsEmptyList && Array.isArray(entry.value) && entry.value.length === 0) return undefined;
    try {
      requireContent(flag, String(entry.value ?? ""));
      return entry.value === null ? undefined : this.convert(flag, entry);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      if (flag.type === "enum" && !(error instanceof EmptyValueError))
        throw this.mismatch(entry, (flag.values ?? []).join(" or "), "write one of them");
      throw new ConfigError(
        `${this.path}:${entry.line}: unexpected error setting up ${entry.key}: ${error.message}`,
      );
    }
  }

  private convert(flag: EtcdFlag, entry: YamlEntry): FlagValue {
    const bounds = BOUNDS[flag.type];
    if (bounds !== undefined) return this.integer(flag, entry, ...bounds);
    if (flag.type === "bool") return this.bool(entry);
    if (flag.isFileList === true) return this.texts(entry);
    const { value } = entry;
    // A list of plain strings may be written either way.
    if (flag.type === "list" && flag.parse === undefined && typeof value === "object")
      return this.texts(entry);
    if (typeof value !== "string") {
      const remedy = Array.isArray(value) ? "write it as one comma-separated string" : "put it in quotes";
      throw this.mismatch(entry, "a string", remedy);
    }
    return parseValue(flag, value);
  }

  private integer(flag: EtcdFlag, entry: YamlEntry, min: bigint, max: bigint): number {
    const unitNs = flag.type === "duration" ? 1 : UNITS_NS[flag.name];
    const value = unitNs === undefined ? entry.value : inUnits(entry.value, unitNs);
    const whole = typeof value === "number" && Number.isInteger(value) ? BigInt(value) : value;
    if (typeof whole === "bigint" && whole >= min && whole <= max) return clampToNumber(whole);
    if (flag.type === "duration")
      throw this.mismatch(entry, "a duration", "write it with a unit, as in 100ms, 30s or 1h");
    throw this.mismatch(entry, `a whole number from ${min} to ${max}`, integerRemedy(flag, entry.value));
  }

  private bool(entry: YamlEntry): boolean {
    if (typeof entry.value === "boolean") return entry.value;
    const isQuoted = /^(?:true|false|yes|no|on|off)$/i.test(String(entry.value));
    throw this.mismatch(entry, "true or false", `write one of them${isQuoted ? ", without quotes" : ""}`);
  }

  private texts(entry: YamlEntry): string[] {
    const { value } = entry;
    if (Array.isArray(value) && value.every((part) => typeof part === "string")) return tidyList(value);
    throw this.mismatch(entry, "a list of strings", "write [first, second]");
  }

  private mismatch({ key, value, line }: YamlEntry, wanted: string, remedy: string): ConfigError {
    return new ConfigError(`${this.path}:${line}: ${key} must be ${wanted}, not ${kindOf(value)}: ${remedy}`);
  }
}

function integerRemedy(flag: EtcdFlag, value: unknown): string {
  if (typeof value !== "string") return "write a number in that range";
  return /^\s*[-+]?\d+\s*$/.test(value) ? "write it without quotes" : digitsRemedy(flag.name, value);
}

/** Converts a duration such as "5s" to a number of units. Any other value is returned as it is. */
function inUnits(value: unknown, unitNs: number): unknown {
  if (typeof value !== "string") return value;
  try {
    return parseDuration(value) / unitNs;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return value;
  }
}

function kindOf(value: unknown): string {
  if (typeof value === "string") return `the string ${JSON.stringify(value)}`;
  if (Array.isArray(value)) return "a list";
  return typeof value === "object" ? "a mapping" : String(value);
}
