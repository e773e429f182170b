import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename, join } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { TimesReporter } from "./test/support/times-reporter.js";

/** Suites with a command of their own: they take minutes, or need clusters, browsers or other languages. */
const LONG = [
  "test/compatibility/mixed",
  "test/e2e/console",
  "test/e2e/diagnosis",
  "test/e2e/trial",
  "test/ecosystem/applications",
  "test/ecosystem/languages",
  "test/security/attack",
];

/** Files of the suite `main` that take ten seconds of processor time or more, most of it in processes that they start. `npm test` leaves
 *  them to CI, to stay below five minutes on two cores; `CI=1 npm test` runs them too. */
const HEAVY = [
  "test/e2e/cli/auth.test.ts",
  "test/e2e/cli/differential.test.ts",
  "test/e2e/cli/doctor.test.ts",
  "test/e2e/cli/member.test.ts",
  "test/e2e/cli/tls.test.ts",
  "test/e2e/cli/undo.test.ts",
  "test/e2e/client/cluster.test.ts",
  "test/e2e/client/lock-rounds.test.ts",
  "test/e2e/client/queue.test.ts",
  "test/compatibility/differential/auth.test.ts",
  "test/compatibility/differential/json.test.ts",
  "test/reliability/crash/crash.test.ts",
  "test/security/advisories/surroundings.test.ts",
  "test/e2e/cli/restore-point.test.ts",
  "test/e2e/client/examples.test.ts",
  "test/compatibility/differential/bad-input.test.ts",
  "test/e2e/server/as-root.test.ts",
  "test/e2e/server/auto-join-volumes.test.ts",
  "test/e2e/server/auto-join.test.ts",
  "test/e2e/server/damage.test.ts",
  "test/e2e/server/flags-raft.test.ts",
  "test/e2e/server/flags-tls.test.ts",
  "test/e2e/server/hung-disk.test.ts",
  "test/e2e/server/life.test.ts",
  "test/e2e/server/operating.test.ts",
  "test/e2e/server/pages.test.ts",
  "test/e2e/server/secrets.test.ts",
  "test/compatibility/interop/backup-encodings.test.ts",
  "test/compatibility/interop/bbolt-engine.test.ts",
  "test/compatibility/interop/certificate-path.test.ts",
  "test/compatibility/interop/v2-keys.test.ts",
  "test/packaging/package/package.test.ts",
  "test/compatibility/releases/backups.test.ts",
];

/** Test files that replace a module. They get a process each; the others share those of the workers, and load the sources once. */
const REPLACING = readdirSync("src", { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".test.ts"))
  .map((name) => join("src", name))
  .filter((path) => readFileSync(path, "utf8").includes("vi.mock("));

/** Files that take longest. They start first, so that no core waits for the last one. */
const LONGEST = [
  "test/e2e/diagnosis/members.test.ts",
  "test/e2e/diagnosis/care.test.ts",
  "test/compatibility/mixed/contract.test.ts",
  "test/compatibility/mixed/install-crash.test.ts",
  "test/e2e/server/auto-join.test.ts",
  "src/test-cluster/cluster.test.ts",
  "test/compatibility/contract/contract.test.ts",
  "src/sim/sim.test.ts",
  "test/e2e/client/examples.test.ts",
  "test/e2e/client/cluster.test.ts",
  "test/compatibility/differential/bad-input.test.ts",
  "test/e2e/server/damage.test.ts",
  "test/packaging/package/package.test.ts",
  "test/e2e/server/flags.test.ts",
  "test/e2e/server/operating.test.ts",
];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification) => LONGEST.some((name) => moduleId.endsWith(name));
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

// The modules are imported as `#module`; under test they resolve to the sources, not to dist.
const resolve = { conditions: ["source"] };
const common = {
  globalSetup: ["test/support/global-setup.ts"],
  setupFiles: ["test/support/cpu-time.ts", "test/support/property-seed.ts"],
  // Tests wait for processes and disks, on machines that may have much else to do. These limits only end what hangs.
  testTimeout: 300_000,
  expect: { poll: { timeout: 100_000 } },
  hookTimeout: 300_000,
  pool: "forks" as const,
};

export default defineConfig({
  test: {
    experimental: { fsModuleCache: true },
    // Files wait for timers, disks and processes half of the time.
    maxWorkers: Math.ceil(1.5 * availableParallelism()),
    sequence: { sequencer: LongestFirst },
    reporters: process.env.CI ? ["default", new TimesReporter()] : ["default"],
    projects: [
      {
        resolve,
        ssr: { resolve },
        test: {
          ...common,
          name: "main",
          isolate: false,
          include: ["src/**/*.test.ts", "test/**/*.test.ts"],
          exclude: [
            ...LONG.map((directory) => `${directory}/**`),
            ...REPLACING,
            ...(process.env.CI ? [] : HEAVY),
          ],
        },
      },
      {
        resolve,
        ssr: { resolve },
        test: { ...common, name: "main-replacing", include: REPLACING, globalSetup: [] },
      },
      ...LONG.map((directory) => ({
        resolve,
        ssr: { resolve },
        test: { ...common, name: basename(directory), include: [`${directory}/**/*.test.ts`] },
      })),
    ],
  },
});
