// Generates docs/commands.md from the command trees, and fails when that page is out of date.

import { expect, test } from "vitest";
import { PROXIES } from "../etcd/proxies/run.js";
import { ROOT as ETCDCTL } from "../etcdctl/commands/index.js";
import { ROOT as ETCDUTL } from "../etcdutl/tree.js";
import type { Command } from "./command.js";

const INTRODUCTION = `# Command reference

<!-- Generated from the command trees: npx vitest run src/cli/command/reference.test.ts -u -->

This is an index of the commands, with their subcommands in parentheses. \`COMMAND --help\` explains each subcommand and flag, and
\`etcdctl options\` explains the global flags.
[Configuration](configuration.md) lists the flags of a member.
`;

/** Loads a command, and sorts the subcommands that its help shows. */
async function load<C>(
  unloaded: Command<C>,
): Promise<{ name: string; summary: string; children: Command<C>[] }> {
  const { name, short, children = [] } = { ...unloaded, ...(await unloaded.load?.()) };
  const shown = children.filter((child) => child.hidden !== true && child.name !== "help");
  return {
    name,
    summary: short.replace(/\.?$/, "."),
    children: shown.sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}

async function entry<C>(command: Command<C>): Promise<string> {
  const { name, summary, children } = await load(command);
  const names = children.map((child) => `\`${child.name}\``).join(", ");
  return `- \`${name}\`${names && ` (${names})`}: ${summary}\n`;
}

async function section<C>(tool: Command<C>): Promise<string> {
  const { name, summary, children } = await load(tool);
  return `\n## ${name}\n\n${summary}\n\n${(await Promise.all(children.map(entry))).join("")}`;
}

test("docs/commands.md lists the current commands", async () => {
  const tools = await Promise.all([section(ETCDCTL), section(ETCDUTL), section(PROXIES)]);
  await expect(INTRODUCTION + tools.join("")).toMatchFileSnapshot("../../../docs/commands.md");
});
