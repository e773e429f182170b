// Generates docs/commands.md from the command trees, and fails when that page is out of date.

import { expect, test } from "vitest";
import { PROXIES } from "../etcd/proxies/run.js";
import { ROOT as ETCDCTL } from "../etcdctl/commands/index.js";
import { ROOT as ETCDUTL } from "../etcdutl/tree.js";
import type { Command } from "./command.js";

const INTRODUCTION = `# Command reference

<!-- Generated from the command trees: npx vitest run src/cli/command/reference.test.ts -u -->

This is an index of the commands. \`COMMAND --help\` explains each flag and gives its default, and
\`etcdctl options\` does that for the global ones.
[Configuration](configuration.md) lists the flags of a member.
`;

/** Returns the entries of a command and of all commands below it. */
async function entries<C>(unloaded: Command<C>, parents: readonly string[] = []): Promise<string> {
  const command = { ...unloaded, ...(await unloaded.load?.()) };
  const path = [...parents, command.name];
  const children = (command.children ?? [])
    .filter(({ name, hidden }) => hidden !== true && name !== "help")
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const below = await Promise.all(children.map((child) => entries(child, path)));
  return entry(command, path) + below.join("");
}

function entry<C>(command: Command<C>, [tool, ...names]: readonly string[]): string {
  const text = `${command.short.replace(/\.$/, "")}.`;
  if (names.length === 0) return `\n## ${tool}\n\n${text}\n\n`;
  return `${"  ".repeat(names.length - 1)}- \`${names.join(" ")}\`: ${text}\n`;
}

test("docs/commands.md lists the current commands", async () => {
  const tools = await Promise.all([entries(ETCDCTL), entries(ETCDUTL), entries(PROXIES)]);
  await expect(INTRODUCTION + tools.join("")).toMatchFileSnapshot("../../../docs/commands.md");
});
