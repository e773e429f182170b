// Parses and rewrites the contract's scenario files, cases/*.txt. A case consists of a comment that names it,
// commands, `----` and the full output. Cases are separated by empty lines.
//
// Where the Go etcd responds differently, a second block follows with the reason, and the Go etcd is checked
// against that one: `---- 3.5: reason` if 3.7 responds as we do, `---- 3.7: reason` if 3.5 does, and
// `---- etcd: reason` if no version does.
// A case that applies only to some servers has `@only ours: reason`, `@only 3.7: reason` (ours and 3.7) or
// `@only reference: reason`. `@alone` marks a case whose output differs in a cluster of several members,
// because it names members, or lists leases in the order in which this member learned of them.
//
//   @flags --max-txn-ops=8        at the top of the file: flags of the member that serves its cases
//   @flags35 --max-txn-ops=8      the same for the reference, when flags were renamed since 3.5
//
//   # a range of one key
//   setup a=1
//   KV.Range {key: a}
//   ----
//   ok {header: full r+1, kvs: ["a"="1" create=r+1 mod=r+1 version=1], count: 1}
//   ---- 3.5: reason
//   ...
//
// With REWRITE=1 and TARGETS=reference, the outputs are recorded from the Go etcd's responses. Review the
// diff afterwards.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";

/** Which server responds: this project's server or a release of the Go etcd. */
export type Side = "ours" | "3.5" | "3.7";

export interface Scenario {
  readonly file: string;
  readonly name: string;
  readonly flags: readonly string[];
  /** What takes their place on the reference. */
  readonly flags35: readonly string[];
  /** Cases run on what earlier ones left, and revisions are absolute: for what depends on the whole history. */
  readonly absolute: boolean;
  readonly cases: readonly Case[];
}

export interface Case {
  readonly name: string;
  /** Everything above the output, verbatim. */
  readonly head: readonly string[];
  readonly commands: readonly string[];
  /** Sides on which the case has no meaning. */
  readonly skippedOn: readonly Side[];
  /** Only a cluster of one gives this answer. */
  readonly isAlone: boolean;
  expected: readonly string[] | undefined;
  /** What a reference answers when that is known to differ, and the reason. */
  difference: Difference | undefined;
}

interface Difference {
  /** "3.5", "3.7", or "etcd" for every release. */
  readonly of: string;
  readonly reason: string;
  output: readonly string[];
}

const CASES = join(import.meta.dirname, "cases");
/** Directive -> the sides that it leaves out. */
const ONLY: Readonly<Record<string, readonly Side[]>> = {
  "@only ours: ": ["3.5", "3.7"],
  "@only 3.7: ": ["3.5"],
  "@only reference: ": ["ours"],
};
const DIFFERS = /^---- (3\.5|3\.7|etcd): (.*)$/;

export function loadScenarios(): Scenario[] {
  const wanted = process.env.CASES?.split(",");
  return readdirSync(CASES)
    .filter(
      (file) => file.endsWith(".txt") && (wanted === undefined || wanted.includes(basename(file, ".txt"))),
    )
    .sort()
    .map((file) => parseScenario(file, readFileSync(join(CASES, file), "utf8")));
}

export function parseScenario(file: string, text: string): Scenario {
  const blocks = text.split(/\n{2,}/).filter((block) => block.trim() !== "");
  const isHead = (block: string) => block.startsWith("@") || /^(#.*\n?)+$/.test(block);
  const head = blocks.filter(isHead).flatMap((block) => block.split("\n"));
  const flagsOf = (tag: string) =>
    head.filter((line) => line.startsWith(tag)).flatMap((line) => line.slice(tag.length).split(" "));
  const flags = flagsOf("@flags ");
  const flags35 = flagsOf("@flags35 ");
  const cases = blocks.filter((block) => !isHead(block)).map((block) => parseCase(file, block));
  const absolute = head.includes("@absolute");
  return {
    file,
    name: basename(file, ".txt"),
    flags,
    flags35: flags35.length > 0 ? flags35 : flags,
    absolute,
    cases,
  };
}

function parseCase(file: string, block: string): Case {
  const lines = block.trimEnd().split("\n");
  const at = (index: number) => (index < 0 ? lines.length : index);
  const output = at(lines.indexOf("----"));
  const differs = at(lines.findIndex((line) => DIFFERS.test(line)));
  const head = lines.slice(0, Math.min(output, differs));
  const name = head
    .find((line) => line.startsWith("#"))
    ?.slice(1)
    .trim();
  if (name === undefined) throw new Error(`${file}: a case has no name: ${head[0]}`);
  const [, whose, reason] = DIFFERS.exec(lines[differs] ?? "") ?? [];
  return {
    name,
    head,
    commands: joinContinued(head.filter((line) => !line.startsWith("#") && !line.startsWith("@"))),
    skippedOn: Object.keys(ONLY)
      .filter((directive) => head.some((line) => line.startsWith(directive)))
      .flatMap((directive) => ONLY[directive]),
    isAlone: head.includes("@alone"),
    expected: output < lines.length ? lines.slice(output + 1, differs) : undefined,
    difference: whose === undefined ? undefined : { of: whose, reason, output: lines.slice(differs + 1) },
  };
}

/** A line that starts with white space continues the command above it. */
function joinContinued(lines: readonly string[]): string[] {
  const commands: string[] = [];
  for (const line of lines) {
    if (/^\s/.test(line)) commands[commands.length - 1] += ` ${line.trim()}`;
    else commands.push(line);
  }
  return commands;
}

export function expectedOutput(of: Case, side: Side): readonly string[] | undefined {
  return differenceOn(of, side)?.output ?? of.expected;
}

function differenceOn({ difference }: Case, side: Side): Difference | undefined {
  const applies = difference?.of === side || (difference?.of === "etcd" && side !== "ours");
  return applies ? difference : undefined;
}

/** Takes what the reference answered as the expectation of the case. */
export function recordOutput(of: Case, side: Side, output: readonly string[]): void {
  const difference = differenceOn(of, side);
  if (difference !== undefined) difference.output = output;
  else of.expected = output;
}

export function saveScenario(scenario: Scenario): void {
  const path = join(CASES, scenario.file);
  const head = readFileSync(path, "utf8")
    .split(/\n{2,}/)
    .filter((block) => block.startsWith("@") || /^(#.*\n?)+$/.test(block));
  const blocks = [...head.map((block) => block.trimEnd()), ...scenario.cases.map(printCase)];
  writeFileSync(path, `${blocks.join("\n\n")}\n`);
}

function printCase(of: Case): string {
  const lines = [...of.head];
  if (of.expected !== undefined) lines.push("----", ...of.expected);
  if (of.difference !== undefined) {
    lines.push(`---- ${of.difference.of}: ${of.difference.reason}`, ...of.difference.output);
  }
  return lines.join("\n");
}
