// Prompts for passwords, for `--user` and for the `user` commands. On a terminal the input is not echoed.
// From a pipe or a file, the password is read as an ordinary line.

import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { badArgs, isRaw } from "#base";
import type { Host } from "./host.js";

/** Returns the line without surrounding whitespace, or "" at the end of the input. */
export async function askPassword(host: Host, prompt: string): Promise<string> {
  host.streams.out(prompt);
  await host.streams.drained?.();
  const line = await (host.terminal === undefined ? host.stdin.lineOrRest() : readHidden(host.terminal));
  host.streams.out("\n");
  return passwordIn(line);
}

/**
 * Trims a line that contains a password.
 * @throws ExitError if it is not valid UTF-8, because clients could not send such a password
 */
export function passwordIn(line: string): string {
  if (isRaw(line)) throw badArgs("the password has bytes that are not UTF-8");
  return line.trim();
}

async function readHidden(terminal: NodeJS.ReadStream): Promise<string> {
  // The line editor echoes input to its output, so it gets an output that discards everything.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const editor = createInterface({ input: terminal, output, terminal: true });
  try {
    return await new Promise<string>((resolve) => {
      const end = (): void => resolve("");
      editor.question("").then(resolve, end);
      // Ctrl-D closes the editor.
      editor.on("close", end);
      editor.on("SIGINT", () => process.kill(process.pid, "SIGINT"));
    });
  } finally {
    editor.close();
  }
}
