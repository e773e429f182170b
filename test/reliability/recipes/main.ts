// Runs the models over a range of seeds. run.mjs documents the options.

import { errorStack } from "#base";
import { seedRangeOf } from "../../../src/sim/options.js";
import { calls } from "./models/calls.js";
import { election, lock, semaphore } from "./models/holders.js";
import { queue } from "./models/queue.js";
import { registry, view } from "./models/registry.js";
import { mirror, proclaim } from "./models/repeats.js";
import { stm, update } from "./models/transactions.js";
import { transfers } from "./models/transfers.js";
import { type Model, Run } from "./run.js";

const MODELS: Readonly<Record<string, Model>> = {
  queue,
  lock,
  semaphore,
  election,
  registry,
  view,
  update,
  stm,
  calls,
  mirror,
  proclaim,
  transfers,
};

export interface Options {
  readonly seeds: string;
  readonly models?: string;
  readonly trace?: boolean;
}

/** Set by SIGINT or SIGTERM. The summary then covers the seeds that have run. */
let isInterrupted = false;

/** Returns the exit code. */
export async function main(options: Options): Promise<number> {
  const { first, last } = seedRangeOf(options.seeds, 1);
  const names = options.models?.split(",") ?? Object.keys(MODELS);
  const unknown = names.find((name) => !(name in MODELS));
  if (unknown !== undefined)
    throw new Error(`no model ${unknown}; there are ${Object.keys(MODELS).join(", ")}`);
  if (first > last) throw new Error(`--seeds ${options.seeds} is an empty range`);
  // The queue warns about stray keys and failing callbacks, which the model provokes on purpose.
  process.emitWarning = () => {};
  // Most errors are expected, and their stack traces take much of the time.
  if (options.trace !== true) Error.stackTraceLimit = 0;
  let failures = 0;
  for (const signal of ["SIGINT", "SIGTERM"])
    process.on(signal, () => {
      isInterrupted = true;
    });
  for (const name of names)
    if (!isInterrupted) failures += await runModel(name, first, last, options.trace === true);
  if (isInterrupted) console.log("interrupted");
  return failures === 0 && !isInterrupted ? 0 : 1;
}

/** Prints a summary, with the first seeds of each kind of violation. Returns the number of failed seeds. */
async function runModel(name: string, first: number, last: number, isVerbose: boolean): Promise<number> {
  const counts = new Map<string, number>();
  const seedsByViolation = new Map<string, number[]>();
  let seed = first;
  for (; seed <= last && !isInterrupted; seed++) {
    const run = await runSeed(MODELS[name], seed, isVerbose);
    for (const [situation, count] of run.counts) counts.set(situation, (counts.get(situation) ?? 0) + count);
    if (run.violation === undefined) continue;
    const kind = run.violation.split("\n")[0].replaceAll(/\d+/g, "N");
    seedsByViolation.set(kind, [...(seedsByViolation.get(kind) ?? []), seed]);
  }
  const failures = [...seedsByViolation.values()].flat().length;
  console.log(`${name}: ${failures} of ${seed - first} seeds failed`);
  console.log(
    `  seen: ${[...counts]
      .sort()
      .map(([situation, count]) => `${situation} ${count}`)
      .join(", ")}`,
  );
  for (const [kind, seeds] of seedsByViolation) {
    console.log(`  FAILED: ${kind} (${seeds.length} seeds: ${seeds.slice(0, 5).join(", ")})`);
    console.log(`    npm run suite recipes -- --models ${name} --seeds ${seeds[0]}-${seeds[0]} --trace`);
  }
  return failures;
}

async function runSeed(model: Model, seed: number, isVerbose: boolean): Promise<Run> {
  const run = new Run(seed, isVerbose);
  const onCrash = (error: unknown): void => run.check(false, `uncaught: ${errorStack(error) ?? error}`);
  process.on("uncaughtException", onCrash);
  await run.execute(model).catch(onCrash);
  process.off("uncaughtException", onCrash);
  for (const { time, text } of run.scheduler.world.trace.lines)
    console.log(`${time.toFixed(1).padStart(9)} ${text}`);
  return run;
}
