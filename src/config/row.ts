// Defines the format of a row in the table of settings (settings.ts), and derives the TypeScript type and the
// default values of a configuration from such a table.

/** The value types that a row can have, and the TypeScript type of each. */
export interface Kinds {
  string: string;
  bool: boolean;
  int: number;
  uint: number;
  uint32: number;
  /** Milliseconds. Flags give it as a Go duration, such as 1h30m. */
  duration: number;
  /** Milliseconds. Flags give it in seconds. */
  seconds: number;
  list: string[];
  /** A list without duplicates. */
  set: string[];
  urls: string[];
  /** `*`, or a list of URLs. */
  origins: string[];
  /** Log destinations: the names of outputs, or file paths. */
  outputs: string[];
  /** Written as Name=true,Name=false. */
  gates: Readonly<Record<string, boolean>>;
}

/**
 * A string from `values`. Others are rejected by the flag parser (enum, level) or by `checkConfig` (word).
 */
type WordKind = "enum" | "level" | "word";
export type Kind = keyof Kinds | WordKind;

/** Properties that only some rows have. */
export interface Extras {
  readonly values?: readonly string[];
  /** 0 selects the default. With "shown", the help also prints 0 as the default, as etcd's does. */
  readonly zero?: "default" | "shown";
  /** A smaller value other than 0 is raised to this one. */
  readonly min?: number;
  /** An empty string selects the default. For some types it always does. */
  readonly emptyIsDefault?: boolean;
  /**
   * The key in the configuration file, if it differs from the flag's name. `a.b` is the key `b` in the
   * mapping `a`, and "" means that the file cannot set it.
   */
  readonly inFile?: string;
  /** The configuration file has a YAML list where the command line has a comma-separated string. */
  readonly isFileList?: boolean;
  /** etcd lacks this flag, so it need not share the quirks of etcd's flags. */
  readonly isOwn?: true;
  /**
   * The configuration file may have `[]` for this list that etcd lacks. That is only for a list whose loss exposes
   * and hides nothing, because a template with `[${UNSET}]` gives it too.
   */
  readonly allowsEmptyList?: true;
}

/** One setting. `flag` is "" if the setting has no flag. */
export type Row = {
  [K in Kind]: readonly [
    flag: string,
    type: K,
    fallback: K extends keyof Kinds ? Readonly<Kinds[K]> : string,
    help: string,
    extras?: Extras,
  ];
}[Kind];

/**
 * Maps the fields of the configuration to their rows. A flag that sets no field is keyed by its own name,
 * such as `--logger`.
 */
export interface Rows {
  readonly [field: string]: Row | Rows;
}

/** The configuration type for a table. Editors show the doc comments of the rows on its fields. */
export type ConfigOf<T> = ValuesOf<T, Exclude<keyof T, `--${string}`>>;

type ValuesOf<T, K extends keyof T> = {
  -readonly [P in K]: T[P] extends readonly [string, infer Type, infer Default, string, Extras?]
    ? Type extends keyof Kinds
      ? Kinds[Type]
      : Default
    : ConfigOf<T[P]>;
};

export function isRow(row: Row | Rows): row is Row {
  return Array.isArray(row);
}

/** Creates a configuration with the defaults of a table. */
export function defaultsOf(rows: Rows): Record<string, unknown> {
  const fields = Object.entries(rows).filter(([name]) => !name.startsWith("--"));
  return Object.fromEntries(
    fields.map(([name, row]) => [name, isRow(row) ? structuredClone(row[2]) : defaultsOf(row)]),
  );
}
