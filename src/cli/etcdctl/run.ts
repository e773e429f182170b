// Runs one etcdctl command line, with the arguments, environment and streams that the caller supplies. It
// rejects invalid UTF-8 in arguments that are not keys or values, creates the command's context, prints its
// result, and closes its clients.

import { badArgs, ExitCode, ExitError, isRaw, rawBytes, systemErrorText, utf8Text } from "#base";
import { execute } from "../command/execute.js";
import type { Found } from "../command/find.js";
import { ROOT } from "./commands/index.js";
import { Context } from "./context.js";
import type { Host } from "./host.js";

const HELP_NOTE = '"etcdctl options" lists the flags that every command accepts.\n';

/** Commands whose arguments are keys and values, which may be binary. All other arguments must be UTF-8. */
const TAKE_BYTES: ReadonlySet<string> = new Set([
  "get",
  "put",
  "del",
  "watch",
  "diff",
  "du",
  "export",
  "history",
  "undo",
  "lock",
  "elect",
  "quota set",
  "quota reset",
  "role grant-permission",
  "role revoke-permission",
]);

/** Runs the command in `host.argv`, and returns its exit code. */
export function runEtcdctl(host: Host): Promise<number> {
  const tool = { root: ROOT, helpNote: HELP_NOTE, run };
  return execute(tool, host.argv, host.streams);

  async function run({ path, args, flags }: Found<Context>): Promise<void> {
    const command = path[path.length - 1];
    const names = path.slice(1).map(({ name }) => name);
    const unreadable = TAKE_BYTES.has(names.join(" ")) ? undefined : args.find(isRaw);
    if (unreadable !== undefined) {
      throw badArgs(`${JSON.stringify(utf8Text(rawBytes(unreadable)))} has bytes that are not UTF-8`);
    }
    const context = new Context(host, { args, flags });
    try {
      const output = await command.run?.(context);
      if (output !== undefined) await context.print(output);
    } catch (error) {
      const text = error instanceof Error ? systemErrorText(error) : undefined;
      throw text === undefined ? error : new ExitError(ExitCode.IO, text);
    } finally {
      context.close();
    }
  }
}
