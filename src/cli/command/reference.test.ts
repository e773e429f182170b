// Generates docs/commands.md from the command trees, and fails when that page is out of date.

import { expect, test } from "vitest";
import { PROXIES } from "../etcd/proxies/run.js";
import { ROOT as ETCDCTL } from "../etcdctl/commands/index.js";
import { ROOT as ETCDUTL } from "../etcdutl/tree.js";
import type { Command } from "./command.js";
import { flagsText } from "./help.js";

const INTRODUCTION = `# Command reference

<!-- Generated from the command trees: npx vitest run src/cli/command/reference.test.ts -u -->

This page lists every command of [\`etcdctl\`](#etcdctl), [\`etcdutl\`](#etcdutl) and [the proxies](#etcd) with its flags.
A flag that is listed under a command with subcommands applies to all of them. \`--help\` adds longer descriptions and
examples. [Configuration](configuration.md) lists the flags of a member.
`;

/** Returns the sections of a command and of all commands below it. */
async function sections<C>(unloaded: Command<C>, parents: readonly string[] = []): Promise<string[]> {
  const command = { ...unloaded, ...(await unloaded.load?.()) };
  const path = [...parents, command.name];
  const children = (command.children ?? [])
    .filter(({ name, hidden }) => hidden !== true && name !== "help")
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const below = await Promise.all(children.map((child) => sections(child, path)));
  return [section(command, path), ...below.flat()];
}

function section<C>(command: Command<C>, path: readonly string[]): string {
  const name = path.join(" ");
  const own = (command.flags ?? []).filter((flag) => flag.hidden !== true && flag.name !== "help");
  // The global flags of etcdctl are hidden only from the help of each command, so they are all listed.
  const flags = [...own, ...(command.sharedFlags ?? [])];
  const usage = command.args === undefined ? "" : `${name} ${command.args}\n`;
  const details = usage + flagsText(flags);
  const heading = `${"#".repeat(Math.min(path.length + 1, 4))} ${name}`;
  return `${heading}\n\n${command.short}\n${details === "" ? "" : `\n\`\`\`text\n${details}\`\`\`\n`}`;
}

test("docs/commands.md lists the current commands and flags", async () => {
  const tools = await Promise.all([sections(ETCDCTL), sections(ETCDUTL), sections(PROXIES)]);
  await expect([INTRODUCTION, ...tools.flat()].join("\n")).toMatchFileSnapshot("../../../docs/commands.md");
});
