// A configuration file: a mapping in YAML or JSON whose keys are the flags' names, in any case. The types are etcd's: durations are
// whole nanoseconds, URLs are text with commas, log outputs are a list, text that looks like a number needs quotes. A wrong type
// is refused with file, line, cause and remedy. Unknown keys have no effect, as in etcd, but they are reported: one may be a
// setting with a misspelt name.

import { ConfigError } from "#embed";
import {
  clampToNumber,
  type FlagValue,
  type FlagValues,
  parseDuration,
  parseValue,
  tidyList,
  ValueError,
} from "../flags/index.js";
import type { EtcdFlag } from "./flag-row.js";
import { ETCD_FLAGS } from "./flags.js";
import { ACCEPTED_FLAGS } from "./old-flags.js";
import { type ReadFile, readYamlFile, type YamlEntry } from "./yaml-file.js";

/** Smallest and largest value of the types that are whole numbers. */
const BOUNDS: Readonly<Partial<Record<EtcdFlag["type"], readonly [min: bigint, max: bigint]>>> = {
  int: [-(1n << 63n), (1n << 63n) - 1n],
  duration: [-(1n << 63n), (1n << 63n) - 1n],
  uint: [0n, (1n << 64n) - 1n],
  uint32: [0n, (1n << 32n) - 1n],
};

/** The key of a flag's setting: `a.b` for key `b` in the mapping `a`; "" if the file cannot have it. */
export function fileKeyOf(flag: EtcdFlag): string {
  return flag.inFile ?? flag.name;
}

/** Every mapping that holds settings. */
const SECTIONS = new Set(ETCD_FLAGS.flatMap((flag) => parentsOf(fileKeyOf(flag))));

function parentsOf(key: string): string[] {
  const parts = key.split(".");
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join("."));
}

export class ConfigFile {
  /** Settings that have not been asked for yet, by key in lower case. Those of a section have a key like `a.b`. */
  private readonly entries = new Map<string, YamlEntry>();

  /** @throws ConfigError */
  constructor(
    readonly path: string,
    read?: ReadFile,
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
   * Sets what the file says.
   * @returns the keys that mean nothing
   * @throws ConfigError
   */
  applyTo(values: FlagValues): YamlEntry[] {
    for (const flag of ACCEPTED_FLAGS) {
      const entry = this.take(fileKeyOf(flag));
      if (entry === undefined) continue;
      const value = this.convert(flag, entry);
      // A list with nothing in it is as good as none.
      if (!Array.isArray(value) || value.length > 0) values.set(flag.name, value);
    }
    return [...this.entries.values()].filter(({ key }) => !SECTIONS.has(key.toLowerCase()));
  }

  /** Undefined for a key that is not there, or there without a value. */
  private take(key: string): YamlEntry | undefined {
    const entry = this.entries.get(key);
    this.entries.delete(key);
    return entry?.value === null ? undefined : entry;
  }

  private convert(flag: EtcdFlag, entry: YamlEntry): FlagValue {
    const bounds = BOUNDS[flag.type];
    if (bounds !== undefined) return this.integer(flag, entry, ...bounds);
    if (flag.type === "bool") return this.bool(entry);
    if (flag.isFileList === true) return this.texts(entry);
    const { key, value, line } = entry;
    if (typeof value !== "string") {
      const remedy = Array.isArray(value) ? "write its parts with commas between them" : "put it in quotes";
      throw this.mismatch(entry, "text", remedy);
    }
    try {
      return parseValue(flag, value);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      if (flag.type === "enum")
        throw this.mismatch(entry, (flag.values ?? []).join(" or "), "write one of them");
      throw new ConfigError(`${this.path}:${line}: unexpected error setting up ${key}: ${error.message}`);
    }
  }

  private integer(flag: EtcdFlag, entry: YamlEntry, min: bigint, max: bigint): number {
    const { value } = entry;
    const whole = typeof value === "number" && Number.isInteger(value) ? BigInt(value) : value;
    if (typeof whole === "bigint" && whole >= min && whole <= max) return clampToNumber(whole);
    if (flag.type === "duration") {
      throw this.mismatch(entry, "a whole number of nanoseconds", `for example ${nanoseconds(value)}`);
    }
    throw this.mismatch(entry, `a whole number from ${min} to ${max}`, "write it without quotes");
  }

  private bool(entry: YamlEntry): boolean {
    if (typeof entry.value === "boolean") return entry.value;
    throw this.mismatch(entry, "true or false", "write one of them, without quotes");
  }

  private texts(entry: YamlEntry): string[] {
    const { value } = entry;
    if (Array.isArray(value) && value.every((part) => typeof part === "string")) return tidyList(value);
    throw this.mismatch(entry, "a list of texts", "write [first, second]");
  }

  private mismatch({ key, value, line }: YamlEntry, wanted: string, remedy: string): ConfigError {
    return new ConfigError(`${this.path}:${line}: ${key} must be ${wanted}, not ${kindOf(value)}: ${remedy}`);
  }
}

/** The nanoseconds of a duration that is written as on the command line; one second for any other value. */
function nanoseconds(value: unknown): number {
  try {
    return parseDuration(String(value));
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return 1e9;
  }
}

function kindOf(value: unknown): string {
  if (typeof value === "string") return `the text ${JSON.stringify(value)}`;
  if (Array.isArray(value)) return "a list";
  return typeof value === "object" ? "a mapping" : String(value);
}
