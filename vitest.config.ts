import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename, join } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { SHELL_SCRIPTS } from "./scripts/shell-scripts.mjs";
import { TimesReporter } from "./test/support/times-reporter.js";

/** Suites with a command of their own: they take minutes, or need clusters, browsers or other languages. */
const LONG = [
  "test/compatibility/mixed",
  "test/e2e/console",
  "test/e2e/diagnosis",
  "test/e2e/trial",
  "test/ecosystem/applications",
  "test/ecosystem/languages",
  "test/ecosystem/sharing",
  "test/security/attack",
];

/** A file of the suite `main` has this suffix if it takes over five seconds of CPU time. `npm test` leaves these
 *  to CI, to stay below five minutes on two cores; `CI=1 npm test` and `npx vitest` run them too. */
const SLOW = "**/*.slow.test.ts";
const LEFT_OUT = process.env.npm_lifecycle_event === "test" && !process.env.CI ? [SLOW] : [];

/** Test files that replace a module. They get a process each; the others share those of the workers, and load the sources once. */
const REPLACING = readdirSync("src", { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".test.ts"))
  .map((name) => join("src", name))
  .filter((path) => readFileSync(path, "utf8").includes("vi.mock("));

/** Files that take longest. They start first, so that no core waits for the last one. */
const LONGEST = [
  "test/e2e/diagnosis/outages.test.ts",
  "test/e2e/diagnosis/members.test.ts",
  "test/e2e/diagnosis/care.test.ts",
  "test/compatibility/mixed/contract.test.ts",
  "test/compatibility/mixed/install-crash.test.ts",
  "test/e2e/server/operating.slow.test.ts",
  "test/compatibility/differential/bad-input.slow.test.ts",
  "test/e2e/server/auto-join.slow.test.ts",
  "test/e2e/client/examples.slow.test.ts",
  "test/packaging/package/package.slow.test.ts",
  "src/embed/history.slow.test.ts",
  "src/test-cluster/cluster.slow.test.ts",
  "test/e2e/cli/undo.slow.test.ts",
  "src/sim/sim.slow.test.ts",
  "test/compatibility/contract/contract.slow.test.ts",
  "test/e2e/server/flags.slow.test.ts",
  "test/e2e/server/life.slow.test.ts",
  "test/e2e/cli/restore-evidence.slow.test.ts",
  "test/e2e/server/auto-join-volumes.slow.test.ts",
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
const sources = { resolve, ssr: { resolve }, plugins: [SHELL_SCRIPTS] };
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
    fsModuleCache: true,
    // Files wait for timers, disks and processes half of the time. In CI, other steps fill a part of it.
    maxWorkers: Math.ceil((process.env.CI ? 1.5 : 2) * availableParallelism()),
    sequence: { sequencer: LongestFirst },
    reporters: process.env.CI ? ["default", new TimesReporter()] : ["default"],
    projects: [
      {
        ...sources,
        test: {
          ...common,
          name: "main",
          isolate: false,
          include: ["src/**/*.test.ts", "test/**/*.test.ts"],
          exclude: [...LONG.map((directory) => `${directory}/**`), ...REPLACING, ...LEFT_OUT],
        },
      },
      {
        ...sources,
        test: { ...common, name: "main-replacing", include: REPLACING, exclude: LEFT_OUT, globalSetup: [] },
      },
      ...LONG.map((directory) => ({
        ...sources,
        test: { ...common, name: basename(directory), include: [`${directory}/**/*.test.ts`] },
      })),
    ],
  },
});
