// The error for a result that the selected `--write-out` format cannot represent, with etcd's message and
// exit code. It has its own file so that each printer can use it without loading the others.

import { ExitCode, ExitError } from "../command/command.js";

/** Creates the error for an output format that a command does not support. */
export function unsupported(format: string): ExitError {
  return new ExitError(ExitCode.BadFeature, `${format} not supported as output format`);
}
