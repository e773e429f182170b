// Decides whether a selection of tests kills a mutant. A failure counts only if the same tests pass without the
// mutation, and a hang only if it also recurs with twice the time, so that a busy machine kills nothing.

import { isFailure, runTests } from "./run-tests.mjs";

/** A step hangs when it takes this much longer than a multiple of its time without the mutation. */
const SLACK_MS = { test: 3000, hooks: 5000, imports: 20_000 };
const SLOWDOWN_MAX = 2;

/**
 * @param {import("./sandbox.mjs").Sandbox} sandbox
 * @param {readonly import("./coverage.mjs").FileCoverage[]} coverage
 * @param {readonly import("./coverage.mjs").Selection[]} selections
 * @param {string} mutant the switch
 * @returns {Promise<string | undefined>} the failure that kills the mutant, if there is one
 */
export async function findKiller(sandbox, coverage, selections, mutant) {
  const measured = (file) => coverage.find((one) => one.file === file);
  const deadlineMs = ({ kind, file, id }) => {
    const { tests, hooksMs } = measured(file);
    return SLACK_MS[kind] + SLOWDOWN_MAX * (tests.find((test) => test.id === id)?.ms ?? hooksMs);
  };
  const patientMs = (step) => 2 * deadlineMs(step);

  for (let left = selections; left.length > 0;) {
    const events = await runTests(sandbox, left, { deadlineMs, mutant });
    let failure = events.find(isFailure);
    if (failure === undefined) {
      const missed = left.find(({ ids }) => !ids.every((id) => events.some((event) => event.id === id)));
      if (missed !== undefined) throw new Error(`some selected tests of ${missed.file} have not run`);
      return undefined;
    }
    const at = left.findIndex(({ file }) => file === failure.file);
    const { file, ids } = left[at];
    const begun = events.filter((event) => event.kind === "test" && event.file === file).map(({ id }) => id);
    const again = [{ file, ids: begun.length > 0 ? begun : ids }];
    // The coverage run has passed the file's tests in this order, unless one was left out.
    const hasPassed = begun.every((id, i) => id === measured(file).tests[i]?.id);
    const isPlain = failure.kind === "failed" && failure.name !== undefined && hasPassed;
    const { name, message } = failure;
    if (failure.kind === "hung")
      failure = (await runTests(sandbox, again, { deadlineMs: patientMs, mutant })).find(isFailure);
    if (
      failure !== undefined &&
      (isPlain || !(await runTests(sandbox, again, { deadlineMs: patientMs })).some(isFailure))
    )
      return `${file}: ${failure.name ?? "outside a test"}: ${failure.message.split("\n")[0]}`;
    console.log(`not counted, because the mutation is not its proven cause: ${file}: ${name}: ${message}`);
    left = left.slice(at + 1);
  }
  return undefined;
}
