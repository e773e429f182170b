// Resolves a command line to a command with its arguments and flags, by the rules of Go's cobra library,
// which etcd's tools use. The first word that is neither a flag nor a flag's value names the command, so
// flags may precede it. A flag that is unknown at that level is assumed to take the next word as its value. A
// command name may be abbreviated to any unambiguous prefix.

import { editDistance } from "#base";
import { type Flag, FlagError, FlagValues, flag } from "../flags/index.js";
import type { Command, Invocation } from "./command.js";
import { parseFlags, takesNext } from "./pflag.js";

/** The loaded commands from the root down to a subcommand. */
export type Path<C> = readonly Command<C>[];

export interface Found<C> extends Invocation {
  readonly path: Path<C>;
}

/** The command line could not be parsed. */
export class CommandLineError<C> extends Error {
  override readonly name = "CommandLineError";

  constructor(
    message: string,
    /** The command whose usage should be shown. Undefined if the command itself is unknown. */
    readonly path: Path<C> | undefined,
  ) {
    super(message);
  }
}

/** The flag that every command has. */
export const HELP_FLAG: Flag = flag("help", false, "help", { short: "h" });

/**
 * Finds the command that `args` select, and parses its flags.
 * @throws CommandLineError
 */
export async function findInvocation<C>(root: Command<C>, args: readonly string[]): Promise<Found<C>> {
  const { path, rest } = await search(root, args);
  const word = rest[firstWord(flagsOf(path), rest)];
  if (path.length === 1 && word !== undefined && root.children !== undefined) {
    throw new CommandLineError(unknownCommand(root, word), undefined);
  }
  const flags = new FlagValues([...flagsOf(path), HELP_FLAG]);
  if (path[path.length - 1].rawArgs === true) return { path, args: rest, flags };
  try {
    return { path, args: parseFlags(flags, rest), flags };
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    throw new CommandLineError(error.message, path);
  }
}

/** Follows the command names in `args` down the tree. Returns the path and the remaining arguments. */
export async function search<C>(
  root: Command<C>,
  args: readonly string[],
): Promise<{ path: Path<C>; rest: readonly string[] }> {
  const path = [await loaded(root)];
  let rest = args;
  for (;;) {
    const at = firstWord(flagsOf(path), rest);
    const child = at < 0 ? undefined : childNamed(path[path.length - 1], rest[at]);
    if (child === undefined) return { path, rest };
    path.push(await loaded(child));
    rest = rest.toSpliced(at, 1);
  }
}

async function loaded<C>(command: Command<C>): Promise<Command<C>> {
  return command.load === undefined ? command : { ...command, ...(await command.load()) };
}

/** Returns the flags that the last command of `path` accepts, including inherited ones. */
export function flagsOf<C>(path: Path<C>): Flag[] {
  return [...path.flatMap((command) => command.sharedFlags ?? []), ...(path[path.length - 1].flags ?? [])];
}

/** Returns the index of the first argument that is neither a flag nor a flag's value, or -1. */
function firstWord(flags: readonly Flag[], args: readonly string[]): number {
  for (let at = 0; at < args.length && args[at] !== "--"; at++) {
    if (takesNext(flags, args[at])) at++;
    else if (args[at] !== "" && args[at][0] !== "-") return at;
  }
  return -1;
}

function childNamed<C>(parent: Command<C>, word: string): Command<C> | undefined {
  const children = parent.children ?? [];
  const exact = children.find(({ name }) => name === word);
  if (exact !== undefined) return exact;
  const close = children.filter(({ name }) => name.startsWith(word));
  return close.length === 1 ? close[0] : undefined;
}

function unknownCommand<C>(root: Command<C>, word: string): string {
  const text = `unknown command ${JSON.stringify(word)} for "${root.name}"`;
  const lower = word.toLowerCase();
  const close = (root.children ?? []).filter(
    ({ name, hidden }) => hidden !== true && (name.startsWith(lower) || editDistance(name, lower) <= 2),
  );
  if (close.length === 0) return text;
  return `${text}\n\nDid you mean this?\n${close.map(({ name }) => `\t${name}\n`).join("")}`;
}
