// etcdutl as a tool: its commands, and what each is given. The work is done by the offline
// and backup modules, which are loaded with the command that needs them.

import { systemErrorText } from "#base";
import { ExitCode, ExitError } from "../command/command.js";
import { execute } from "../command/execute.js";
import { CommandLineError, type Found } from "../command/find.js";
import type { Streams } from "../print/output.js";
import { Context } from "./context.js";
import { ROOT } from "./tree.js";

/** Runs the command that `args` call; returns the exit code. */
export function runEtcdutl(args: readonly string[], streams: Streams): Promise<number> {
  return execute({ root: ROOT, hasShortHelp: true, run: (found) => run(found, streams) }, args, streams);
}

async function run({ path, args, flags }: Found<Context>, streams: Streams): Promise<void> {
  const command = path[path.length - 1];
  const missing = (command.flags ?? []).filter(
    ({ name }) => REQUIRED[command.name]?.includes(name) && !flags.has(name),
  );
  if (missing.length > 0) {
    const names = missing.map(({ name }) => `"${name}"`).join(", ");
    throw new CommandLineError(`required flag(s) ${names} not set`, path);
  }
  try {
    await command.run?.(new Context(path, args, flags, streams));
  } catch (error) {
    if (error instanceof ExitError || error instanceof CommandLineError || !(error instanceof Error))
      throw error;
    throw new ExitError(ExitCode.Error, systemErrorText(error) ?? error.message);
  }
}

/** Flags without which a command does not run. */
const REQUIRED: Readonly<Record<string, readonly string[]>> = {
  defrag: ["data-dir"],
  migrate: ["data-dir", "target-version"],
};
