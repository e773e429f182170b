// vitest's global setup, which runs once before all test files. It checks which test prerequisites (needs.ts)
// this machine lacks, and prints a line for each.

import type { TestProject } from "vitest/node";
import { describeNeed, findMissing, findReferenceRelease } from "./needs.js";

export default function setup(project: TestProject): void {
  const missing = findNeeds(project.name);
  project.provide("missing", missing);
  project.provide("referenceRelease", findReferenceRelease());
  for (const name of missing) process.stderr.write(`Skipped: the tests that need ${describeNeed(name)}\n`);
}

/** Prints why the run cannot start: vitest fails to print an error that a global setup throws. */
function findNeeds(project: string): ReturnType<typeof findMissing> {
  try {
    return findMissing(project);
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n`);
    throw error;
  }
}
