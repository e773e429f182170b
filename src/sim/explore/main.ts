// The command line of the model checker (`npm run explore`), which visits every reachable state of a small
// Raft cluster. It searches the chosen scenarios and prints a counterexample if an invariant is violated, or
// checks that the search detects bugs that were inserted on purpose.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { buildWith } from "../bugs/build.js";
import { BOUNDS, type Row } from "./bounds.js";
import type { Bounds } from "./layout.js";
import { PLANTED, type Planted } from "./planted.js";
import { type Result, search } from "./search.js";
import { scenarioOf } from "./words.js";

const HELP = `Searches every behaviour of small clusters, and checks each state.

  --all              also the large bounds, for some minutes
  --bounds a,b       only these: ${BOUNDS.map(({ name }) => name).join(", ")}
  --planted [a,b]    plants mistakes, one after another; exit code 1 if one is not found
  --try JSON         other bounds, such as '{"members":3,"messages":3,"timeouts":2,"crashes":1}'; src/sim/explore/layout.ts has the names
  --states N         gives up after so many states (default 20 million)
  --minutes N        gives up after so long
  --markdown FILE    writes the table of complete searches into FILE, between its markers
`;

const OPTIONS = {
  all: { type: "boolean" },
  bounds: { type: "string" },
  planted: { type: "boolean" },
  try: { type: "string" },
  states: { type: "string" },
  minutes: { type: "string" },
  markdown: { type: "string" },
  help: { type: "boolean" },
} as const;

const MARKS = ["<!-- searches: begin -->\n", "<!-- searches: end -->"] as const;

/** Access to the files named on the command line. */
export interface Files {
  read(path: string): string | undefined;
  write(path: string, text: string): void;
}

interface Budget {
  readonly statesMax: number;
  readonly minutes: number;
}

/** @returns the exit code */
export async function main(args: readonly string[], files: Files): Promise<number> {
  const { values: options, positionals } = parseArgs({
    args: [...args],
    options: OPTIONS,
    allowPositionals: true,
  });
  if (options.help === true) {
    process.stdout.write(HELP);
    return 0;
  }
  const budget = { statesMax: Number(options.states ?? 2e7), minutes: Number(options.minutes ?? 60) };
  const names = (options.bounds ?? positionals[0])?.split(",");
  if (options.planted === true) return findPlanted(names, budget);
  const rows =
    options.try !== undefined
      ? [{ name: "try", what: "", members: 3, messages: 3, ...(JSON.parse(options.try) as Partial<Bounds>) }]
      : BOUNDS.filter(
          ({ name, isQuick }) => names?.includes(name) ?? (options.all === true || isQuick === true),
        );
  const results = rows.map((row) => [row, explore(row, budget)] as const);
  if (options.markdown !== undefined) {
    const text = files.read(options.markdown) ?? "";
    const [before, behind] = [text.split(MARKS[0])[0], text.split(MARKS[1])[1]];
    files.write(options.markdown, before + MARKS[0] + tableOf(results) + MARKS[1] + behind);
  }
  return results.some(([, { found }]) => found !== undefined) ? 1 : 0;
}

/** Searches and says what it found. */
export function explore(bounds: Bounds, { statesMax, minutes }: Budget): Result {
  const began = performance.now();
  const result = search(bounds, { statesMax, endsAtMs: began + minutes * 60_000 });
  const { states, depth, isComplete, found, shortcuts } = result;
  const seconds = Math.round((performance.now() - began) / 1000);
  const end = found !== undefined ? "BROKEN" : isComplete ? "complete" : "not complete";
  say(`${bounds.name}: ${states} states, ${depth} events deep, ${end}, ${seconds} s`);
  if (bounds.shortcuts === true)
    say(
      `  distinct steps: ${shortcuts.reads} with an immediate read index, ${shortcuts.commits} with an early commit`,
    );
  if (found !== undefined) say(scenarioOf(bounds, found));
  return result;
}

async function findPlanted(names: readonly string[] | undefined, budget: Budget): Promise<number> {
  const rows = PLANTED.filter(({ bug }) => names?.includes(bug.name) ?? true);
  let missed = 0;
  for (const row of rows) {
    const { found } = await searchWith(row, budget);
    if (found === undefined) missed++;
  }
  say(`${rows.length - missed} of ${rows.length} planted mistakes found`);
  return missed === 0 ? 0 : 1;
}

async function searchWith({ bug, bounds }: Planted, budget: Budget): Promise<Result> {
  const build = buildWith(bug);
  try {
    const path = join(build.dist, "sim", "explore", "main.js");
    const module = (await import(pathToFileURL(path).href)) as { explore: typeof explore };
    return module.explore({ name: bug.name, ...bounds }, budget);
  } finally {
    build.remove();
  }
}

function tableOf(results: readonly (readonly [Row, Result])[]): string {
  const rows = results.map(([row, { states, depth, isComplete }]) => {
    const { name, what, members, messages } = row;
    const events = `${members} members, ${messages} messages on their way`;
    return `| ${name} | ${what} | ${events} | ${isComplete ? "" : "over "}${states.toLocaleString("en")} | ${depth} |`;
  });
  return ["| bounds | what happens | size | states | events |", "|---|---|---|--:|--:|", ...rows, ""].join(
    "\n",
  );
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
