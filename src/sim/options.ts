// Defines and parses the command-line options of the simulation (`npm run sim`), including its help text and
// the options with which a shrunk failure is replayed.

import { parseArgs } from "node:util";
import { FIRST_AUTO_JOIN_SEED } from "./auto-join/plan.js";
import { CANARY, PLANTED_BUGS } from "./bugs/all.js";
import type { Plan } from "./plan.js";
import { FIRST_LOST_QUORUM_SEED, FIRST_RECOVERY_SEED, FIRST_REGROWTH_SEED } from "./recovery/plan.js";

export const HELP = `Simulates whole clusters from seeds and checks their guarantees.

Run one seed:
  --seed N            run this seed twice and print the result; a failure is shrunk and its trace is printed
  --trace             print the trace even if the run does not fail
  --no-shrink         do not search for a smaller failing run
  --skip-faults, --skip-clients, --skip-watchers a,b,c; --idle-operator; --safety-ms N
                      leave out parts of the run; the replay command of a shrunk failure uses these

Run many seeds on all cores (exit code 1 if one fails):
  --minutes M         run new seeds for M minutes (default 1)
  --seeds N           run N new seeds
  --seeds A-B         run these seeds; if --minutes ends the run early, print the command that resumes it
  --progress FILE     with --seeds A-B: save the totals in FILE, and resume from them the next time
  --first N           the first new seed (default: derived from the clock); from ${FIRST_AUTO_JOIN_SEED} on, the
                      members run with --auto-join, lose disks and change their lists; from ${FIRST_RECOVERY_SEED} on,
                      they also save backups, get the wrong volumes and are restored; from ${FIRST_LOST_QUORUM_SEED} on,
                      they lose their quorum, and one is recovered; from ${FIRST_REGROWTH_SEED} on, one is restored alone

Test the simulation itself:
  --determinism N     run N seeds twice, starting at --first (default 1); exit code 1 if two runs differ
  --planted-bugs      plant each bug in turn, run seeds until it is found, and print a table; exit code 1 if a
                      bug is not found
  --limit N           give up on a bug after N seeds (default 2000)
  --bugs a,b          plant only these bugs
  --markdown FILE     also write the table into FILE, between its markers
  --mutation NAME     plant one bug, and then run the requested seeds
  --canary            plant ${CANARY}, and fail unless it is found

General options:
  --cores N           the number of processes (default: one per core)
  --size S            the length of a run; 1 is 60 seconds of faults (default 1)

Bugs: ${PLANTED_BUGS.map(({ name }) => name).join(", ")}
`;

const OPTIONS = {
  seed: { type: "string" },
  minutes: { type: "string" },
  seeds: { type: "string" },
  progress: { type: "string" },
  first: { type: "string" },
  determinism: { type: "string" },
  "planted-bugs": { type: "boolean" },
  limit: { type: "string" },
  bugs: { type: "string" },
  markdown: { type: "string" },
  cores: { type: "string" },
  mutation: { type: "string" },
  canary: { type: "boolean" },
  size: { type: "string" },
  trace: { type: "boolean" },
  "no-shrink": { type: "boolean" },
  "skip-faults": { type: "string" },
  "skip-clients": { type: "string" },
  "skip-watchers": { type: "string" },
  "idle-operator": { type: "boolean" },
  "safety-ms": { type: "string" },
  help: { type: "boolean" },
} as const;

export type Options = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>["values"];

/** Throws for an unknown option. */
export function parseOptions(args: readonly string[]): Options {
  return parseArgs({ args: [...args], options: OPTIONS }).values;
}

export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

/**
 * Parses a range. "7-9" is these seeds, "9" is 9 seeds from `first` on, undefined is all seeds from `first`
 * on.
 */
export function seedRangeOf(text: string | undefined, first: number): SeedRange {
  const bounds = /^(\d+)-(\d+)$/.exec(text ?? "");
  if (bounds !== null) return { first: Number(bounds[1]), last: Number(bounds[2]) };
  if (text === undefined) return { first, last: Number.POSITIVE_INFINITY };
  const count = Number(text);
  if (!Number.isInteger(count) || count < 1)
    throw new Error(`--seeds ${text} is neither a number nor a range`);
  return { first, last: first + count - 1 };
}

export function bugOf(options: Options): string | undefined {
  return options.canary === true ? CANARY : options.mutation;
}

/** Returns the changes of a plan that the shrinker's options name. */
export function planChangesOf(options: Options): Partial<Plan> {
  const changes: { -readonly [K in keyof Plan]?: Plan[K] } = {};
  if (options["skip-faults"] !== undefined) changes.skipFaults = numbers(options["skip-faults"]);
  if (options["skip-clients"] !== undefined) changes.skipClients = numbers(options["skip-clients"]);
  if (options["skip-watchers"] !== undefined) changes.skipWatchClients = numbers(options["skip-watchers"]);
  if (options["idle-operator"] === true) changes.isOperatorIdle = true;
  if (options["safety-ms"] !== undefined) changes.safetyMs = Number(options["safety-ms"]);
  return changes;
}

function numbers(text: string): number[] {
  return text.split(",").map(Number);
}
