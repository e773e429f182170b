// Runs one etcdutl command line: it checks the required flags, gives the command its context, and turns
// errors into exit codes. The commands are defined in tree.ts.

import { ExitCode, ExitError, systemErrorText } from "#base";
import { execute } from "../command/execute.js";
import { CommandLineError, type Found } from "../command/find.js";
import type { Streams } from "../print/output.js";
import { Context } from "./context.js";
import { ROOT } from "./tree.js";

/** Runs the command that `args` select, and returns its exit code. */
export function runEtcdutl(args: readonly string[], streams: Streams): Promise<number> {
  return execute({ root: ROOT, hasShortHelp: true, run: (found) => run(found, streams) }, args, streams);
}

async function run({ path, args, flags }: Found<Context>, streams: Streams): Promise<void> {
  const command = path[path.length - 1];
  const missing = (REQUIRED[command.name] ?? []).filter((name) => !flags.has(name));
  if (missing.length > 0 && !flags.has("config-file")) {
    const names = missing.map((name) => `"${name}"`).join(", ");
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

/** The flags that each command requires, unless a settings file supplies them. */
const REQUIRED: Readonly<Record<string, readonly string[]>> = {
  defrag: ["data-dir"],
  recover: ["data-dir"],
  migrate: ["data-dir", "target-version"],
};
