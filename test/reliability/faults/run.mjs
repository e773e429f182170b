#!/usr/bin/env node
// npm run suite faults -- --runs 300 --seed 7 --parallel 3 [--target reference] [--delay MS] [--members 3|5]
//
// Clusters of 3 and 5 processes, with 8 clients that read and write and 8 that watch. Members are killed,
// paused, replaced, partitioned by a proxy, or left behind until they need a database snapshot; the quorum is
// lost and comes back. As root, a member's disk stops taking writes for up to 5 s. Then the simulation's
// checkers judge the history. The files of a run that failed are kept. The seed decides settings, operations
// and faults, but not the moments, so a seed that failed need not fail again. --delay is the time that every message
// between two members takes. Without --members, every third seed has five. The summary counts the reads in one
// round trip from the members' metrics; with five members, witnesses have confirmed all of those.
//
// Compiles the files beside it into two, so that a run starts in half a second.

import { join } from "node:path";
import { parseArgs } from "node:util";
import { rolldown } from "rolldown";

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
    runs: { type: "string", default: "10" },
    parallel: { type: "string", default: "1" },
    delay: { type: "string", default: "0" },
    members: { type: "string" },
    target: { type: "string", default: "process" },
  },
});
const { seed, runs, parallel, target } = values;
const delayMs = Number(values.delay);
if (!(delayMs >= 0)) throw new Error(`--delay takes a number of milliseconds, not ${values.delay}`);
const members = values.members === undefined ? undefined : Number(values.members);
if (![undefined, 3, 5].includes(members)) throw new Error(`--members takes 3 or 5, not ${values.members}`);
process.stdout.write(`seed ${seed}, ${runs} runs of clusters of ${target}, ${parallel} at a time\n`);

const root = join(import.meta.dirname, "../../..");
const dir = join(root, "dist/faults"); // where `#sim` means dist/sim
const bundle = await rolldown({
  cwd: root,
  input: ["test/reliability/faults/campaign.ts", "test/reliability/faults/run-worker.ts"],
  platform: "node",
  external: /^[#@a-z]/,
  resolve: { extensionAlias: { ".js": [".ts"] } },
  treeshake: { moduleSideEffects: false }, // vitest, which some helpers import, refuses to be loaded outside of a test
});
await bundle.write({ dir, sourcemap: true });
await bundle.close();

const { Campaign } = await import(join(dir, "campaign.js"));
const options = {
  seed: Number(seed),
  runs: Number(runs),
  kind: target,
  parallel: Number(parallel),
  delayMs,
  members,
};
const campaign = new Campaign(options, join(dir, "run-worker.js"));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => campaign.stop());
process.exitCode = (await campaign.run()) ? 0 : 1;
