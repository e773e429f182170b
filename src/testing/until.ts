// Lets tests wait for a condition by polling it, instead of sleeping for a fixed time.

/** This is shorter than the test timeout, so that the failure names the condition. */
const DEADLINE_MS = 100_000;

/** Waits until `condition` is true. On timeout it fails with `what`, by default the condition's source. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what = String(condition),
): Promise<void> {
  const end = performance.now() + DEADLINE_MS;
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`never came true: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
