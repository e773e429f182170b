// Scales the number of random cases that property tests run. `npm test` runs a few of each, and TEST_CASES=10
// runs ten times as many.

const FACTOR = Number(process.env["TEST_CASES"] ?? 1);

export function cases(few: number): number {
  return Math.ceil(few * FACTOR);
}

/** Returns `cases(few)` consecutive seeds, starting at `first`. */
export function seeds(first: number, few: number): number[] {
  return Array.from({ length: cases(few) }, (_, i) => first + i);
}
