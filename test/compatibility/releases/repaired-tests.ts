// Races in released client tests that one replacement removes, so that the tests need be neither excluded nor
// retried. A replacement changes only how a test feeds its programs, never the programs or an assertion.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clientTestsOf, RELEASES } from "./excluded-tests.js";

interface Repair {
  readonly release: string;
  /** In the directory of the release's client tests. */
  readonly file: string;
  readonly replacements: readonly (readonly [old: string, replacement: string])[];
}

const FIFTY_CALLS = "for (let i = 0; i < 50 && members.size < 3; i++)";
const AWAIT_HANDSHAKES =
  'while (members.size < 3) members.add((await client.kv.get("a", { serializable: true })).header.memberId); members.clear();';
const GUARDED_WRITE = "await lock.whileHeld(";
const AWAIT_ALL_HOLDERS = "await expect.poll(() => most >= holders || lock.remainingMs <= 0).toBe(true);";
const THREE_WRITES = `for (let i = 0; i < 3; i++) ${GUARDED_WRITE}`;
const AWAIT_THREE_HOLDERS = "await expect.poll(() => most).toBeGreaterThanOrEqual(3);";

const releasesFrom = (first: string, last: string): string[] =>
  RELEASES.slice(RELEASES.indexOf(first), RELEASES.indexOf(last) + 1);

const REPAIRS: readonly Repair[] = [
  // The test expects each job to run once, but retries the transaction that creates it while members are
  // killed and frozen. If both attempts take effect, a finished job is created again.
  {
    release: "fafbd25b",
    file: "examples.test.ts",
    replacements: [
      ["import { Client, type", "import { Client, compare, type"],
      ["const success = [", 'const once = "written/" + written; const success = [op.put(once, ""),'],
      ["txn({ success },", 'txn({ compare: [compare.version(once, "=", 0)], success },'],
    ],
  },
  // The same race: if an election outlasts the timeout, the test adds the job with a second call.
  {
    release: "8d5462df",
    file: "examples.test.ts",
    replacements: [["written}`, timeoutMs: 3000 }", "written}` }"]],
  },
  // One member can serve all 50 calls before a busy machine lets the others finish their handshakes.
  ...releasesFrom("9cc1c08", "091711aa").map((release) => ({
    release,
    file: "cluster.test.ts",
    replacements: [[FIFTY_CALLS, `${AWAIT_HANDSHAKES} ${FIFTY_CALLS}`] as const],
  })),
  // The tests expect to see a semaphore full, but its brief holders can take turns and never meet.
  ...releasesFrom("8d5462df", "091711aa").flatMap((release): Repair[] => [
    {
      release,
      file: "places.test.ts",
      replacements: [[GUARDED_WRITE, `${AWAIT_ALL_HOLDERS} ${GUARDED_WRITE}`]],
    },
    {
      release,
      file: "recipes.test.ts",
      replacements: [[THREE_WRITES, `${AWAIT_THREE_HOLDERS} ${THREE_WRITES}`]],
    },
  ]),
];

/** Repairs the tests of a release that has been unpacked into `directory`. */
export function repairTests(release: string, directory: string): void {
  for (const { file, replacements } of REPAIRS.filter((repair) => repair.release === release)) {
    const path = join(directory, clientTestsOf(release), file);
    let source = readFileSync(path, "utf8");
    for (const [old, replacement] of replacements) {
      if (source.split(old).length !== 2) throw new Error(`${file} of ${release} must contain ${old} once`);
      source = source.replace(old, () => replacement);
    }
    writeFileSync(path, source);
  }
}
