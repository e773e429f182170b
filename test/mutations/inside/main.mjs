// Runs tests inside the sandbox, in the given order, and reports their failures. It reads a `Selection[]` of
// coverage.mjs from the first line of its input, and exits when the input closes, so it cannot outlive the suite.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import { BaseSequencer, createVitest } from "vitest/node";
import { SHELL_SCRIPTS } from "../../../scripts/shell-scripts.mjs";
import { report } from "./report.cjs";

const input = createInterface({ input: process.stdin }).on("close", () => process.exit(1));
const selections = JSON.parse((await once(input, "line"))[0]);
const contains = ({ file }, pattern) => pattern.test(readFileSync(file, "utf8"));

/** @param {readonly { message?: string }[] | undefined} errors @param {object} [place] fields of the event */
function reportFailure(errors, place) {
  if (errors?.length > 0)
    report({ kind: "failed", ...place, message: String(errors[0].message).slice(0, 200) });
}

const reporter = {
  onTestCaseResult(test) {
    const { state, errors } = test.result();
    const { id, name, module } = test;
    if (state === "failed") reportFailure(errors, { file: module.relativeModuleId, id, name });
  },
  onTestSuiteResult: (suite) => reportFailure(suite.errors(), { file: suite.module.relativeModuleId }),
  onTestModuleEnd: (module) => reportFailure(module.errors(), { file: module.relativeModuleId }),
};

class GivenOrder extends BaseSequencer {
  sort = async (files) => files;
}

const source = { conditions: ["source"] };
const test = {
  // The global setup looks only for the prerequisites of this project.
  name: "main",
  watch: false,
  cache: false,
  include: selections.map(({ file }) => file),
  pool: "forks",
  isolate: false,
  maxWorkers: 1,
  bail: process.env.__STRYKER_ACTIVE_MUTANT__ === undefined ? 0 : 1,
  // Looking for the prerequisites takes seconds, and few files ask for them.
  globalSetup: selections.some((one) => contains(one, /\bhave\(/)) ? ["test/support/global-setup.ts"] : [],
  setupFiles: ["test/mutations/inside/setup.mjs", "test/support/property-seed.ts"],
  // run-tests.mjs has the deadlines.
  testTimeout: 0,
  hookTimeout: 0,
  expect: { poll: { timeout: 100_000 } },
  sequence: { sequencer: GivenOrder },
  reporters: [reporter],
  onUnhandledError: (error) => reportFailure([error]),
  fsModuleCache: true,
  fsModuleCachePath: "/run/cache/vitest",
};
const vitest = await createVitest(
  "test",
  { config: false },
  { test, resolve: source, ssr: { resolve: source }, plugins: [SHELL_SCRIPTS] },
);
await vitest.standalone();

// The files of a batch share a process. As in vitest.config.ts, one that replaces a module gets its own.
const batches = [[]];
for (const selection of selections) {
  const specification = vitest
    .getRootProject()
    .createSpecification(resolve(selection.file), { testIds: selection.ids });
  if (contains(selection, /vi\.mock\(/)) batches.push([specification], []);
  else batches.at(-1).push(specification);
}
for (const batch of batches) if (batch.length > 0) await vitest.runTestSpecifications(batch);
report({ kind: "done" });
