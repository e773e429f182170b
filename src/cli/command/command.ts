// The types that describe the commands of etcdctl, etcdutl and the proxies. A command
// is a node in a tree, with help texts, flags and a `run` function. That function returns its result for a
// printer, or prints results itself if they are a stream. It fails by throwing an ExitError.
//
// The top-level commands are always in memory, because the help lists them. Each implementation is in its own
// file, which `load` imports on demand, so that a tool loads only the command that it runs.

import type { Flag, FlagValues } from "../flags/index.js";
import type { Output } from "../print/output.js";

/** The implementation of a command. `C` is the context that the tool passes to its commands. */
export interface CommandBody<C> {
  /** What follows the name in the usage line. */
  readonly args?: string;
  readonly long?: string;
  readonly example?: string;
  readonly flags?: readonly Flag[];
  /** Flags that the subcommands inherit. */
  readonly sharedFlags?: readonly Flag[];
  readonly children?: readonly Command<C>[];
  /** Skips flag parsing, and passes all words as arguments. */
  readonly rawArgs?: boolean;
  readonly run?: (context: C) => Promise<Output | undefined>;
}

export interface Command<C> extends CommandBody<C> {
  readonly name: string;
  /** One line for the list of commands. */
  readonly short: string;
  /** The heading under which the help lists the command. */
  readonly group?: string;
  /** Omits the command from the help. */
  readonly hidden?: boolean;
  /** Imports the command's implementation. */
  readonly load?: () => Promise<CommandBody<C>>;
}

export interface Invocation {
  readonly args: readonly string[];
  readonly flags: FlagValues;
}
