// Parses one long flag, `--name=value` or `--name value`. The parsers of `etcd` (go-flag-parser.ts) and of
// the tools (command/pflag.ts) share it. They differ only in their error messages, and in whether a repeated
// list flag appends.

import { ValueError } from "#base";
import { type Flag, type FlagValue, type FlagValues, parseValue } from "./flag.js";

/** Turns off a flag that has `isClearedByWord`. */
export const NONE = "none";

/** The flags on the command line could not be parsed. */
export class FlagError extends Error {
  override readonly name = "FlagError";

  constructor(
    message: string,
    /** The name of the unknown flag, if that is the cause. */
    readonly unknownFlag?: string,
  ) {
    super(message);
  }
}

export interface FlagSyntax {
  /** Whether repeating a list flag appends to the list. Repeating any other flag replaces its value. */
  readonly joinsLists: boolean;
  unknown(name: string): string;
  missing(name: string): string;
  invalid(flag: Flag, text: string, error: ValueError): string;
}

/** Parses the flag `arg` into `values`. Returns 1 if it consumed `next` as the value, and 0 otherwise. */
export function readNamed(
  values: FlagValues,
  arg: string,
  next: string | undefined,
  syntax: FlagSyntax,
): 0 | 1 {
  const [, name, , value] = /^--?([^=]*)(=(.*))?$/s.exec(arg) ?? [];
  if (!name || name[0] === "-") throw new FlagError(`bad flag syntax: ${arg}`);
  const flag = values.flags.find((row) => row.name === name);
  if (flag === undefined) throw new FlagError(syntax.unknown(name), name);
  const text = value ?? (flag.type === "bool" ? "true" : next);
  if (text === undefined) throw new FlagError(syntax.missing(name));
  assign(values, flag, text, syntax);
  return value === undefined && flag.type !== "bool" ? 1 : 0;
}

export function assign(values: FlagValues, flag: Flag, text: string, syntax: FlagSyntax): void {
  try {
    const value = parseValue(flag, text);
    values.set(flag.name, values.has(flag.name) ? repeatedValue(values, flag, value, syntax) : value);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new FlagError(syntax.invalid(flag, text, error));
  }
}

function repeatedValue(
  values: FlagValues,
  { name, isAdditive, isClearedByWord }: Flag,
  later: FlagValue,
  syntax: FlagSyntax,
): FlagValue {
  const earlier = values.value(name);
  if (typeof later === "string" && isAdditive) return `${earlier},${later}`;
  const kept = [later].flat();
  const differs = [earlier].flat().some((entry) => !kept.includes(entry));
  const isCleared = isClearedByWord && [earlier, later].some((value) => String(value) === NONE);
  if (isClearedByWord && !isCleared && String(later) === "") return earlier;
  values.joined.delete(name);
  if (Array.isArray(later) && (isAdditive || syntax.joinsLists) && !isCleared) {
    if (differs) values.joined.add(name);
    return [...values.list(name), ...later];
  }
  if (differs && !isCleared) values.replaced.add(name);
  return later;
}
