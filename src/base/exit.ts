// The exit codes of the tools, and the error that carries one. A command, or a module that does the work of
// a command, fails by throwing an ExitError.

import { errorText } from "./thrown.js";

export const ExitCode = {
  Success: 0,
  Error: 1,
  BadConnection: 2,
  InvalidInput: 3,
  BadFeature: 4,
  Interrupted: 5,
  IO: 6,
  BadArgs: 128,
} as const;

/** Exits the tool with an exit code. A message, if there is one, is printed to stderr after `Error: `. */
export class ExitError extends Error {
  override readonly name = "ExitError";

  constructor(
    readonly code: number,
    message = "",
    cause?: unknown,
  ) {
    super(message, cause === undefined ? undefined : { cause });
  }
}

/** Creates the error for invalid arguments, which exits with code 128. */
export function badArgs(message: string): ExitError {
  return new ExitError(ExitCode.BadArgs, message);
}

/**
 * Returns the result of `work`, and turns its failure into an exit with `code`.
 * @param before a prefix for the error message
 */
export function orExit<T>(code: number, work: () => Promise<T>, before = ""): Promise<T> {
  return work().catch((error: unknown) => {
    throw new ExitError(code, before + errorText(error));
  });
}
