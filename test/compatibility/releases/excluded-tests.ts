// The released client tests that are not run against today's package, each with its reason.

export const RELEASES = [
  "4bf73d9",
  "9cc1c08",
  "fafbd25b",
  "8d5462df",
  "97b6ed83",
  "12d1ac42",
  "07d5101a",
  "091711aa",
  "4c2e4226",
];

/** Returns the directory of a release that has its client tests. */
export function clientTestsOf(release: string): string {
  return RELEASES.indexOf(release) < RELEASES.indexOf("12d1ac42") ? "test/client" : "test/e2e/client";
}

interface Exclusion {
  readonly releases: readonly string[];
  /** In the directory of the release's client tests. */
  readonly file: string;
  readonly test: string;
  readonly reason: string;
}

export const EXCLUDED: readonly Exclusion[] = [
  {
    releases: ["4bf73d9", "9cc1c08"],
    file: "client.test.ts",
    test: "waits for a connection no longer than the deadline",
    reason:
      "It compares a whole error message. Since fafbd25b the message ends with the cause, which that release's " +
      "version of the test requires, and `error.text` has the old one.",
  },
  {
    releases: ["9cc1c08"],
    file: "causes.test.ts",
    test: "certificates that cannot be read are refused at once",
    reason:
      "It expects a general message for a `ca` that is not PEM. Since fafbd25b the message names `ca`, which that " +
      "release's version of the test requires.",
  },
  {
    releases: ["fafbd25b"],
    file: "recipes.test.ts",
    test: "calls of one program wait for each other, on one session too",
    reason:
      "It also expects the holder's own `tryLock` to fail, whereas the tests of 8d5462df expect it to succeed. " +
      "test/e2e/client/mutex-tasks.test.ts covers the rest of it.",
  },
  {
    releases: ["9cc1c08", "fafbd25b", "8d5462df"],
    file: "cluster.test.ts",
    test: "leaves a member that has frozen",
    reason:
      "The test has a race: it hangs if a put that timed out on a frozen member is applied after the next put. " +
      "Today's version allows for that.",
  },
  {
    releases: ["9cc1c08"],
    file: "cluster.test.ts",
    test: "loses no event and no lease when members are killed one after another",
    reason:
      "The test has a race: it kills a member before the watch is established. The versions of later releases " +
      "wait for the watch, and are run.",
  },
  ...[
    "finish takes 124 operations also in a job that runs alone after a crash",
    "a job that crashes its process is given up alone, also beside the jobs of another queue",
  ].map((test) => ({
    releases: ["97b6ed83"],
    file: "queue-faults.test.ts",
    test,
    reason:
      "It expects a job with `retries: 0` to start again after a crash. That was a bug, which broke programs of " +
      "8d5462df. Today's version of the test sets `retries: 1`.",
  })),
  {
    releases: ["12d1ac42", "07d5101a", "091711aa", "4c2e4226"],
    file: "mutex-tasks.test.ts",
    test: "one warning names the option reentrant where the holder has to be guessed",
    reason:
      "It reloads the client to see a warning that a process emits once, but vitest cannot reload a built " +
      "package. Today's version of the test is the same.",
  },
];
