// Runs a directory of seeded tests as a command with options. The seed is printed first, so that a failure
// can be reproduced.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";

/**
 * @param directory the directory of the tests, relative to the repository's root
 * @param prefix the prefix of the environment variables that pass the options to the tests, as in PREFIX_SEED
 * @param defaults the default of each option; `seed` is added
 * @param describe returns a description of the run, given the options' values
 */
export function runSeeded(directory, prefix, defaults, describe) {
  const seed = String(Math.floor(Math.random() * 2 ** 31));
  const all = Object.entries({ seed, ...defaults });
  const { values } = parseArgs({
    options: Object.fromEntries(all.map(([name, value]) => [name, { type: "string", default: value }])),
  });
  process.stdout.write(`seed ${values.seed}, ${describe(values)}\n`);
  const root = join(import.meta.dirname, "../..");
  // Without CI, vitest.config.ts leaves out the slow files, which are what these commands are for.
  const env = { CI: "1", ...process.env };
  if (Object.values(values).some((value) => value.includes("reference"))) env.TESTS_NEED = "reference";
  for (const [name, value] of Object.entries(values)) env[`${prefix}_${name.toUpperCase()}`] = value;
  const vitest = join(root, "node_modules/vitest/vitest.mjs");
  const { status } = spawnSync(process.execPath, [vitest, "run", directory], {
    cwd: root,
    env,
    stdio: "inherit",
  });
  process.exitCode = status ?? 1;
}
