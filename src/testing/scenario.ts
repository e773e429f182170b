// Runs data-driven tests, called scenarios. A file in `testdata/` consists of blocks that are separated by
// blank lines. Each block has comments (`#`) and commands, then `----`, then the expected output. Indented
// lines belong to the command above them. A block without output has no `----`, unless the module defines a
// placeholder for empty output.
//
// All blocks of a file run in one session. The test replays the file and compares the actual output with the
// expected one. With REWRITE=1 it writes the actual output into the file instead, and you review the diff.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

/** The system under test, which executes a scenario's commands. */
export interface ScenarioSession {
  /**
   * Executes a command, and returns its output or "".
   * @param below the indented lines under the command
   */
  run(line: string, below: string[]): string | Promise<string>;
}

/** The commands of a session by name. */
export type CommandTable<Output = string> = Readonly<
  Record<string, (args: string[], below: string[]) => Output>
>;

const SEPARATOR = "----";

/**
 * Defines a test for each `*.txt` file in `directory`, each with its own session.
 * @param silence the placeholder below `----` for a block without output
 */
export function testScenarios(directory: string, begin: () => ScenarioSession, silence = ""): void {
  for (const name of readdirSync(directory).sort()) {
    if (!name.endsWith(".txt")) continue;
    test(name, async () => {
      const path = join(directory, name);
      const text = readFileSync(path, "utf8");
      const replayed = await replay(text, begin(), silence);
      if (process.env["REWRITE"] === "1") writeFileSync(path, replayed);
      else expect(replayed).toBe(text);
    });
  }
}

/** Runs a scenario, and returns its text with the actual output. */
export async function replay(text: string, session: ScenarioSession, silence = ""): Promise<string> {
  const blocks: string[] = [];
  for (const block of text.trimEnd().split(/\n{2,}/))
    blocks.push(await replayBlock(block.split("\n"), session, silence));
  return `${blocks.join("\n\n")}\n`;
}

/**
 * Runs the command that a line names, with the remaining words as arguments. Throws for an unknown command.
 */
export function runCommand<Output>(
  commands: CommandTable<Output>,
  line: string,
  below: string[] = [],
): Output {
  const [name, ...args] = line.trim().split(/\s+/);
  if (!Object.hasOwn(commands, name)) throw new Error(`unknown command: ${line}`);
  return commands[name](args, below);
}

async function replayBlock(
  lines: readonly string[],
  session: ScenarioSession,
  silence: string,
): Promise<string> {
  const end = lines.indexOf(SEPARATOR);
  const input = end < 0 ? lines : lines.slice(0, end);
  const output: string[] = [];
  let commands = 0;
  for (let at = 0; at < input.length;) {
    const line = input[at++];
    const below: string[] = [];
    while (at < input.length && input[at].startsWith(" ")) below.push(input[at++]);
    if (line.startsWith("#")) continue;
    commands++;
    const printed = (await session.run(line, below)).trimEnd();
    if (printed !== "") output.push(printed);
  }
  if (output.length === 0 && silence !== "" && commands > 0) output.push(silence);
  return (output.length === 0 ? input : [...input, SEPARATOR, ...output]).join("\n");
}
