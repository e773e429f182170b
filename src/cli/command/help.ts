// Renders the help and usage texts of a command from the command tree. The layout is that of Go's cobra
// library, as in etcd 3.7's tools.

import { type Flag, type FlagType, formatValue, isZero } from "../flags/index.js";
import type { Command } from "./command.js";
import { HELP_FLAG, type Path } from "./find.js";

/** The types that the help does not show under their own name. */
const TYPE_NAMES: Readonly<Partial<Record<FlagType, string>>> = { bool: "", list: "strings", enum: "string" };

/** What `--help` prints. */
export function helpText<C>(path: Path<C>): string {
  const command = path[path.length - 1];
  return `${(command.long ?? command.short).trim()}\n\n${usageText(path)}`;
}

/** The usage text, which is also printed after an error about a flag. */
export function usageText<C>(path: Path<C>): string {
  const command = path[path.length - 1];
  const commandPath = path.map(({ name }) => name).join(" ");
  const children = listed(command);
  const blocks = [callsText(command, commandPath)];
  if (command.example !== undefined) blocks.push(`Examples:\n${command.example}\n`);
  if (children.length > 0) blocks.push(...commandLists(command));
  const local = [...(command.flags ?? []), ...(command.sharedFlags ?? [])].filter(isListed);
  if (path.length > 1) local.push({ ...HELP_FLAG, help: `help for ${command.name}` });
  if (local.length > 0) blocks.push(`Flags:\n${flagsText(local)}`);
  const inherited = path
    .slice(0, -1)
    .flatMap((parent) => parent.sharedFlags ?? [])
    .filter((flag) => isListed(flag) && !local.some(({ name }) => name === flag.name));
  if (inherited.length > 0) blocks.push(`Global Flags:\n${flagsText(inherited)}`);
  if (children.length > 0) {
    blocks.push(`"${commandPath} [command] --help" explains a command and its flags.\n`);
  }
  return blocks.join("\n");
}

const isListed = ({ hidden }: Pick<Flag, "hidden">): boolean => hidden !== true;

function callsText<C>(command: Command<C>, commandPath: string): string {
  const args = command.args === undefined ? "" : ` ${command.args}`;
  const own = command.run === undefined ? "" : `  ${commandPath}${args} [flags]\n`;
  const below = listed(command).length === 0 ? "" : `  ${commandPath} [command]\n`;
  return `Usage:\n${own}${below}`;
}

function listed<C>(command: Command<C>): Command<C>[] {
  const children = (command.children ?? []).filter(isListed);
  return children.sort((a, b) => (a.name < b.name ? -1 : 1));
}

const NO_GROUP = "Available Commands:";

/** Lists the subcommands by group. Groups are in the order of the tree, and commands are sorted by name. */
function commandLists<C>(parent: Command<C>): string[] {
  const children = listed(parent);
  const width = Math.max(11, ...children.map(({ name }) => name.length));
  const groups = new Set((parent.children ?? []).map(({ group }) => group ?? NO_GROUP));
  return [...groups].map((heading) => {
    const rows = children.filter(({ group }) => (group ?? NO_GROUP) === heading);
    return `${heading}\n${rows.map(({ name, short }) => `  ${name.padEnd(width)} ${short}\n`).join("")}`;
  });
}

/** Renders one line per flag, with its names, type, description, and any nonzero default. */
export function flagsText(flags: readonly Flag[]): string {
  const sorted = [...flags].sort((a, b) => (a.name < b.name ? -1 : 1));
  const names = sorted.map((flag) => {
    const short = flag.short === undefined ? "    " : `-${flag.short}, `;
    return `  ${short}--${flag.name} ${TYPE_NAMES[flag.type] ?? flag.type}`.trimEnd();
  });
  const width = Math.max(...names.map((name) => name.length));
  return sorted.map((flag, i) => `${names[i].padEnd(width)}   ${flag.help}${defaultText(flag)}\n`).join("");
}

function defaultText(flag: Flag): string {
  if (isZero(flag.default)) return "";
  const value = formatValue(flag, flag.default);
  return flag.type === "string" || flag.type === "enum" ? ` (default "${value}")` : ` (default ${value})`;
}
