// Runs the steps of steps.mjs side by side, and prints the wall and CPU time of each. A failure stops only the
// steps that need the failed one, so that one run reports every fault.

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { findChanges } from "./changes.mjs";
import { runStep } from "./run-step.mjs";
import {
  chooseSuites,
  EVERY_COMMIT_MINUTES,
  everything,
  minutesLeft,
  nextStep,
  select,
} from "./schedule.mjs";
import { STEPS } from "./steps.mjs";

/** @import { Step } from "./steps.mjs" */

const USAGE = `usage: .ci/run [--list] [--all | --since REVISION | STEP...]

Without arguments, it runs the steps of every commit, and then as many of the long suites that the changed files
can affect as fit into the hour.

  --all              runs every suite, as before a release
  --since REVISION   finds the changed files by a comparison with this revision. The default is the branch's
                     upstream if the branch is ahead of it, and otherwise the commit of a day before.
  STEP...            runs these steps, and the steps that they need
  --list             prints the selected steps and their commands, and runs nothing`;
const LOGS = ".cache/ci";
/** Steps use their cores in bursts, so a plan for exactly the machine's cores would leave them idle. */
const CAPACITY = 1.25 * availableParallelism();
/**
 * These limits only end a step that hangs. `npm test` takes up to 40 minutes on a slow machine, the whole suites of a
 * release take up to half an hour each, and a step at the lowest priority may get little CPU time until the others
 * have ended.
 */
const STEP_MINUTES_MAX = 35;
const LONG_STEP_MINUTES_MAX = 70;
/** How much of a failed step's output is printed again at the end. */
const REPEATED_LINES = 80;

/**
 * @typedef {object} Selection
 * @property {string} title
 * @property {Step[]} steps
 * @property {(elapsedMinutes: number) => { steps: Step[], postponed: Step[] }} later chooses what follows `steps`
 * @property {boolean} isListing
 */

/** @returns {Selection} */
function parseCommandLine() {
  const flag = { type: "boolean", default: false };
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { all: flag, list: flag, help: flag, since: { type: "string" } },
  });
  if (values.help) {
    console.log(USAGE);
    process.exit(0);
  }
  if ([values.all, values.since !== undefined, positionals.length > 0].filter(Boolean).length > 1)
    throw new Error("give only one of --all, --since and the names of steps");
  const choose = (title, isWanted, later = () => ({ steps: [], postponed: [] })) => ({
    title,
    steps: select(STEPS, isWanted),
    later,
    isListing: values.list,
  });
  if (values.all) return choose("all steps", (step) => values.list || everything(STEPS).includes(step));

  const unknown = positionals.find((name) => !STEPS.some((step) => step.name === name));
  if (unknown !== undefined) throw new Error(`there is no step ${unknown}; --list --all prints the steps`);
  if (positionals.length > 0) return choose(positionals.join(", "), ({ name }) => positionals.includes(name));

  const { paths, base } = findChanges(".", values.since);
  const hash = execFileSync("git", ["rev-parse", "HEAD"]).toString();
  const longSuites = (elapsedMinutes) => {
    const { chosen, postponed } = chooseSuites(STEPS, paths, hash, minutesLeft(elapsedMinutes));
    console.log(`=== ${paths.length} files have changed since ${base}`);
    for (const [{ name }, reason] of chosen) console.log(`${name} is selected, because ${reason}`);
    return { steps: STEPS.filter((step) => chosen.has(step)), postponed };
  };
  return choose("a regular run", ({ when }) => when === "always", longSuites);
}

/** @param {Step} step */
const logPathOf = (step) => `${LOGS}/${step.name}.log`;

/**
 * @param {readonly Step[]} steps
 * @param {Map<Step, import("./run-step.mjs").Result>} results has those of earlier steps, and gets one for each
 *   step that starts
 * @param {AbortSignal} interruption
 */
async function runAll(steps, results, interruption) {
  const [waiting, running] = [new Set(steps), new Map()];
  const run = async (step) => {
    console.log(
      `=== ${step.name} starts at ${process.uptime().toFixed()} s; its output is in ${logPathOf(step)}`,
    );
    const isLong = step.isLong || step.when === "release" || step.cores === 0;
    const minutes = isLong ? LONG_STEP_MINUTES_MAX : STEP_MINUTES_MAX;
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort("timed out"), minutes * 60_000);
    const result = await runStep(step, logPathOf(step), AbortSignal.any([controller.signal, interruption]));
    clearTimeout(timer);
    console.log(`\n=== ${describe(step, result)}\n${readFileSync(logPathOf(step), "utf8")}`);
    results.set(step, result);
    running.delete(step);
  };
  for (;;) {
    const passed = [...results].filter(([, { failure }]) => failure === undefined).map(([{ name }]) => name);
    const step = nextStep([...waiting], [...running.keys()], new Set(passed), CAPACITY);
    if (step !== undefined && !interruption.aborted) {
      waiting.delete(step);
      running.set(step, run(step));
    } else if (running.size > 0) await Promise.race(running.values());
    else return;
  }
}

/**
 * @param {Step} step
 * @param {import("./run-step.mjs").Result | undefined} result
 */
function describe({ name }, result) {
  if (result === undefined) return `${name.padEnd(24)} NOT RUN`;
  const [wall, cpu] = [result.wallSeconds, result.cpuSeconds].map((seconds) => seconds.toFixed().padStart(5));
  const verdict = result.failure === undefined ? "passed" : `FAILED: it ${result.failure}`;
  return `${name.padEnd(24)}${wall} s wall ${cpu} s CPU  ${verdict}`;
}

/** @param {readonly Step[]} postponed */
function printPostponed(postponed) {
  if (postponed.length === 0) return;
  const names = postponed.map(({ name }) => name).join(" ");
  console.log(`These suites are due too, but do not fit into the hour on this machine: .ci/run ${names}`);
}

/** @param {Selection} selection */
async function runAndReport({ title, steps: first, later }) {
  Object.assign(process.env, { CI: "true", TESTS_NEED: "all", NO_COLOR: "1" });
  mkdirSync(LOGS, { recursive: true });
  const interruption = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(name, () => interruption.abort(`was interrupted by ${name}`));
  const results = new Map();
  await runAll(first, results, interruption.signal);
  const { steps: second, postponed } = later(process.uptime() / 60);
  await runAll(second, results, interruption.signal);
  const steps = [...first, ...second];
  const failed = steps.filter((step) => results.get(step)?.failure !== undefined);
  for (const step of failed) {
    const end = readFileSync(logPathOf(step), "utf8").split("\n").slice(-REPEATED_LINES).join("\n");
    console.log(
      `\n=== ${step.name} has failed; \`.ci/run ${step.name}\` repeats it. Its output ends with:\n${end}`,
    );
  }
  console.log(`\n=== ${title}: ${(process.uptime() / 60).toFixed(1)} minutes`);
  for (const step of steps) console.log(describe(step, results.get(step)));
  printPostponed(postponed);
  const passedCount = results.size - failed.length;
  const rest = postponed.length > 0 ? `, ${postponed.length} postponed` : "";
  console.log(`steps: ${passedCount} passed, ${steps.length - passedCount} failed${rest}`);
  process.exitCode = passedCount === steps.length ? 0 : 1;
}

let selection;
try {
  selection = parseCommandLine();
} catch (error) {
  console.error(`ci: ${error.message}\n\n${USAGE}`);
  process.exit(2);
}
if (selection.isListing) {
  const { steps, postponed } = selection.later(EVERY_COMMIT_MINUTES);
  for (const { name, when, command, includes } of [...selection.steps, ...steps]) {
    const note = includes === undefined ? "" : `  # with --all, instead of ${includes.join(", ")}`;
    console.log(`${name.padEnd(24)}${when.padEnd(11)}${command}${note}`);
  }
  printPostponed(postponed);
} else await runAndReport(selection);
