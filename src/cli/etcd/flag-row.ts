// Derives the flags of the `etcd` command from the settings table in #config. For each kind of setting it
// defines the command-line syntax, and the conversion to the configuration field. The resulting flags drive
// the parser, the environment variables, the configuration file, the help and docs/configuration.md.

import { type EtcdConfig, type Extras, isRow, type Kind, type Row, type Rows } from "#config";
import { type Flag, type FlagType, type FlagValue, flag, NONE, type RepeatPolicy } from "../flags/index.js";
import * as values from "./flag-values.js";

export interface EtcdFlag extends Flag, Pick<Extras, "allowsEmptyList" | "inFile" | "isFileList" | "isOwn"> {
  /** The heading under which the help lists the flag. */
  readonly group: string;
  readonly repeat: RepeatPolicy;
  /**
   * The configuration field that the flag sets, such as `name` or `clientTls.certFile`. It is absent if the
   * flag has no effect, or is handled by name elsewhere.
   */
  readonly setting?: string | undefined;
  /** Computes the field from the flag's value. */
  readonly read: (value: FlagValue) => unknown;
}

/** How one kind of setting is written on the command line. */
interface Syntax {
  readonly type: FlagType;
  readonly parse?: (text: string) => FlagValue;
  readonly emptyIsDefault?: boolean;
  /**
   * `read` converts the flag's value to the field's, and `write` converts it back. By default they are equal.
   */
  readonly read?: (value: FlagValue) => unknown;
  readonly write?: (value: unknown) => FlagValue;
}

/** A number whose field has another unit. `units` is how many of the flag's units make one of the field's. */
const scaled = (type: FlagType, units: number): Syntax => ({
  type,
  read: (value) => Number(value) / units,
  write: (value) => Number(value) * units,
});

const SYNTAX: Readonly<Record<Kind, Syntax>> = {
  string: { type: "string" },
  bool: { type: "bool" },
  int: { type: "int" },
  uint: { type: "uint" },
  uint32: { type: "uint32" },
  duration: scaled("duration", 1e6),
  seconds: scaled("uint", 1 / 1000),
  list: { type: "list" },
  set: { type: "list", parse: values.parseUnique, emptyIsDefault: true },
  urls: { type: "list", parse: values.parseUrls, emptyIsDefault: true },
  origins: { type: "list", parse: values.parseOrigins },
  outputs: { type: "list", parse: values.parseUnique, emptyIsDefault: true, read: values.outputsOf },
  gates: { type: "string", parse: values.parseGates, read: values.readGates, write: () => "" },
  enum: { type: "enum" },
  level: { type: "string", parse: values.parseLevel, emptyIsDefault: true, read: values.levelOf },
  word: { type: "string" },
};

/**
 * Returns the flags of a table of settings.
 * @param section the prefix of the fields, for the rows of a nested table
 */
export function flagsOf(group: string, rows: Rows, section = ""): EtcdFlag[] {
  return Object.entries(rows).flatMap(([name, row]) => {
    if (!isRow(row)) return flagsOf(group, row, `${name}.`);
    return row[0] === "" ? [] : flagOf(group, row, name.startsWith("--") ? undefined : section + name);
  });
}

function flagOf(group: string, row: Row, setting: string | undefined): EtcdFlag {
  const [name, kind, fallback, help, { zero, min = 0, ...extras } = {}] = row;
  const { read = copyOf, write = copyOf, ...syntax } = SYNTAX[kind];
  const takesNone = extras.isOwn === true && (kind === "string" || kind === "list");
  const remedyIfEmpty = `Give it a value, or ${takesNone ? `write ${NONE} to turn it off` : "leave it out"}`;
  return {
    ...syntax,
    ...(kind === "word" ? { parse: values.anyCase(...(extras.values ?? [])) } : {}),
    // etcd's own flags keep its errors.
    ...(kind === "uint" && extras.isOwn && name.endsWith("-bytes")
      ? { parse: values.explainedUint(name) }
      : {}),
    ...extras,
    name,
    group,
    setting,
    help,
    ...(extras.isOwn ? { remedyIfEmpty } : {}),
    // Of etcd's own flags, only the feature gates add up.
    repeat: kind === "gates" ? "add" : takesNone && kind === "list" ? "addUnlessNone" : "last",
    default: zero === "shown" ? 0 : (write(fallback) as FlagValue),
    read: (value) => {
      if (value === 0 && zero !== undefined) return fallback;
      // The member must be able to tell a wish for plain backups from a key that is missing.
      if (takesNone && String(value) === NONE && name !== "backup-recipients") return copyOf(fallback);
      const field = read(value);
      return typeof field === "number" && min > 0 ? Math.max(min, field) : field;
    },
  };
}

/** Declares a flag that has no row in the settings. */
export function plainFlag(group: string, name: string, fallback: FlagValue, help = ""): EtcdFlag {
  return { ...flag(name, fallback, help), group, repeat: "last", read: copyOf };
}

function copyOf(value: unknown): unknown {
  return Array.isArray(value) ? [...value] : value;
}

export function applyFlag(config: EtcdConfig, { setting, read }: EtcdFlag, value: FlagValue): void {
  if (setting === undefined) return;
  const [field, section] = setting.split(".").reverse();
  const fields = config as unknown as Record<string, Record<string, unknown>>;
  Object.assign(section === undefined ? fields : fields[section], { [field]: read(value) });
}
