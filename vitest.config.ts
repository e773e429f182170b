import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Suites with a command of their own: they take minutes, or need clusters, browsers or other languages. */
const LONG = ["attack", "clients", "console", "diagnosis", "mixed", "trial", "world"];

/** Files of the suite `main` that take ten seconds of processor time or more, most of it in processes that they start. `npm test` leaves
 *  them to CI, to stay below five minutes on two cores; `CI=1 npm test` runs them too. */
const HEAVY = [
  "test/cli/restore-point.test.ts",
  "test/client/examples.test.ts",
  "test/differential/bad-input.test.ts",
  "test/e2e/as-root.test.ts",
  "test/e2e/auto-join-volumes.test.ts",
  "test/e2e/auto-join.test.ts",
  "test/e2e/damage.test.ts",
  "test/e2e/flags-raft.test.ts",
  "test/e2e/flags-tls.test.ts",
  "test/e2e/hung-disk.test.ts",
  "test/e2e/life.test.ts",
  "test/e2e/operating.test.ts",
  "test/e2e/pages.test.ts",
  "test/e2e/secrets.test.ts",
  "test/interop/backup-encodings.test.ts",
  "test/interop/bbolt-engine.test.ts",
  "test/interop/certificate-path.test.ts",
  "test/interop/v2-keys.test.ts",
  "test/package/package.test.ts",
  "test/releases/backups.test.ts",
];

/** Test files that replace a module. They get a process each; the others share those of the workers, and load the sources once. */
const REPLACING = readdirSync("src", { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".test.ts"))
  .map((name) => join("src", name))
  .filter((path) => readFileSync(path, "utf8").includes("vi.mock("));

/** Files that take longest. They start first, so that no core waits for the last one. */
const LONGEST = [
  "test/e2e/auto-join.test.ts",
  "src/test-cluster/cluster.test.ts",
  "test/contract/contract.test.ts",
  "src/sim/sim.test.ts",
  "test/client/examples.test.ts",
  "test/client/cluster.test.ts",
  "test/differential/bad-input.test.ts",
  "test/e2e/damage.test.ts",
  "test/package/package.test.ts",
  "test/e2e/flags.test.ts",
  "test/e2e/operating.test.ts",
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
  setupFiles: ["test/support/property-seed.ts"],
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
    projects: [
      {
        resolve,
        ssr: { resolve },
        test: {
          ...common,
          name: "main",
          isolate: false,
          include: ["src/**/*.test.ts", "test/**/*.test.ts"],
          exclude: [...LONG.map((name) => `test/${name}/**`), ...REPLACING, ...(process.env.CI ? [] : HEAVY)],
        },
      },
      {
        resolve,
        ssr: { resolve },
        test: { ...common, name: "main-replacing", include: REPLACING, globalSetup: [] },
      },
      ...LONG.map((name) => ({
        resolve,
        ssr: { resolve },
        test: { ...common, name, include: [`test/${name}/**/*.test.ts`] },
      })),
    ],
  },
});
