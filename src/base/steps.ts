// Long work in a pure module is a generator that yields after every short step. Its caller owns the clock, and
// decides after which steps the event loop runs. The steps between two such pauses are a slice.

import type { Clock } from "./ports.js";

export type Steps<Result = void> = Generator<void, Result, void>;

/** Runs all steps at once. */
export function runSteps<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Runs the steps, and lets the event loop run after every `sliceMs`. */
export async function runInSlices<Result>(
  steps: Steps<Result>,
  clock: Clock,
  sliceMs: number,
): Promise<Result> {
  for (let untilMs = clock.now() + sliceMs; ;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (clock.now() < untilMs) continue;
    await new Promise<void>((resolve) => clock.setNext(resolve));
    untilMs = clock.now() + sliceMs;
  }
}
