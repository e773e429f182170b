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

/** Files of the suite `main` that take the most time, in general over five seconds of CPU time. `npm test` leaves
 *  them to CI, to stay below five minutes on two cores; `CI=1 npm test` and `npx vitest` run them too. */
const HEAVY = [
  "src/backup/archive/archiver.test.ts",
  "src/backup/backups.test.ts",
  "src/backup/keeper.test.ts",
  "src/backup/recover/recover.test.ts",
  "src/backup/replay/reader.test.ts",
  "src/cli/etcdutl/recover.test.ts",
  "src/cli/etcdutl/restore-member.test.ts",
  "src/cli/etcdutl/setup/install-script.test.ts",
  "src/cli/etcdutl/setup/setup.test.ts",
  "src/compat/etcd3/etcd3.test.ts",
  "src/diagnosis/verdict.test.ts",
  "src/embed/fair-shares.test.ts",
  "src/embed/history.test.ts",
  "src/embed/large-responses.test.ts",
  "src/embed/lost-files.test.ts",
  "src/embed/transaction-limits.test.ts",
  "src/mvcc/estimate.test.ts",
  "src/mvcc/keys/key-index.test.ts",
  "src/mvcc/steps.test.ts",
  "src/mvcc/watch/hub.test.ts",
  "src/mvcc/watch/watch.property.test.ts",
  "src/offline/offline.test.ts",
  "src/rpc/attacks.test.ts",
  "src/rpc/grpc/fairness.test.ts",
  "src/rpc/grpc/shared-body.test.ts",
  "src/rpc/tls/tls.test.ts",
  "src/server/kept-index.test.ts",
  "src/server/leaf-cache.test.ts",
  "src/server/tasks/successor.test.ts",
  "src/sim/sim.test.ts",
  "src/storage/backend/contract.test.ts",
  "src/storage/backend/crash.test.ts",
  "src/storage/backend/erase.test.ts",
  "src/storage/wal/crash.test.ts",
  "src/test-cluster/cluster-control.test.ts",
  "src/test-cluster/cluster.test.ts",
  "src/trial/trial.test.ts",
  "test/compatibility/contract/contract.test.ts",
  "test/compatibility/differential/auth.test.ts",
  "test/compatibility/differential/bad-input.test.ts",
  "test/compatibility/differential/differential.test.ts",
  "test/compatibility/differential/json.test.ts",
  "test/compatibility/differential/permissions/permissions.test.ts",
  "test/compatibility/differential/wire.test.ts",
  "test/compatibility/interop/backup-encodings.test.ts",
  "test/compatibility/interop/bbolt-engine.test.ts",
  "test/compatibility/interop/bbolt.test.ts",
  "test/compatibility/interop/certificate-path.test.ts",
  "test/compatibility/interop/etcdctl.test.ts",
  "test/compatibility/interop/etcdutl.test.ts",
  "test/compatibility/interop/peer.test.ts",
  "test/compatibility/interop/snapshot-restore.test.ts",
  "test/compatibility/interop/v2-keys.test.ts",
  "test/compatibility/interop/wal.test.ts",
  "test/compatibility/releases/backups.test.ts",
  "test/compatibility/releases/releases.test.ts",
  "test/e2e/cli/auth.test.ts",
  "test/e2e/cli/certificate-files.test.ts",
  "test/e2e/cli/certificate-own-ca.test.ts",
  "test/e2e/cli/certificates.test.ts",
  "test/e2e/cli/clients.test.ts",
  "test/e2e/cli/cluster.test.ts",
  "test/e2e/cli/differential.test.ts",
  "test/e2e/cli/doctor.test.ts",
  "test/e2e/cli/etcd-arguments.test.ts",
  "test/e2e/cli/member.test.ts",
  "test/e2e/cli/output.test.ts",
  "test/e2e/cli/proxies.test.ts",
  "test/e2e/cli/restore-evidence.test.ts",
  "test/e2e/cli/restore-point.test.ts",
  "test/e2e/cli/tls-flags.test.ts",
  "test/e2e/cli/tls.test.ts",
  "test/e2e/cli/undo.test.ts",
  "test/e2e/client/cluster.test.ts",
  "test/e2e/client/examples.test.ts",
  "test/e2e/client/lock-rounds.test.ts",
  "test/e2e/client/pages.test.ts",
  "test/e2e/client/queue-faults.test.ts",
  "test/e2e/client/queue.test.ts",
  "test/e2e/client/recipes.test.ts",
  "test/e2e/client/silent.test.ts",
  "test/e2e/server/as-root.test.ts",
  "test/e2e/server/auto-join-volumes.test.ts",
  "test/e2e/server/auto-join.test.ts",
  "test/e2e/server/corruption.test.ts",
  "test/e2e/server/damage.test.ts",
  "test/e2e/server/early-commit.test.ts",
  "test/e2e/server/flags-raft.test.ts",
  "test/e2e/server/flags-tls.test.ts",
  "test/e2e/server/flags.test.ts",
  "test/e2e/server/hung-disk.test.ts",
  "test/e2e/server/life.test.ts",
  "test/e2e/server/old-generation.test.ts",
  "test/e2e/server/operating.test.ts",
  "test/e2e/server/pages.test.ts",
  "test/e2e/server/quiet-start.test.ts",
  "test/e2e/server/secrets.test.ts",
  "test/e2e/server/standby.test.ts",
  "test/ecosystem/helm/chart.test.ts",
  "test/packaging/package/launch.test.ts",
  "test/packaging/package/package.test.ts",
  "test/packaging/package/released.test.ts",
  "test/reliability/crash/crash.test.ts",
  "test/reliability/recipes/recipes.test.ts",
  "test/security/advisories/advisories.test.ts",
  "test/security/advisories/surroundings.test.ts",
];
const LEFT_OUT = process.env.npm_lifecycle_event === "test" && !process.env.CI ? HEAVY : [];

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
  "test/e2e/server/operating.test.ts",
  "test/compatibility/differential/bad-input.test.ts",
  "test/e2e/server/auto-join.test.ts",
  "test/e2e/client/examples.test.ts",
  "test/packaging/package/package.test.ts",
  "src/embed/history.test.ts",
  "src/test-cluster/cluster.test.ts",
  "test/e2e/cli/undo.test.ts",
  "src/sim/sim.test.ts",
  "test/compatibility/contract/contract.test.ts",
  "test/e2e/server/flags.test.ts",
  "test/e2e/server/life.test.ts",
  "test/e2e/cli/restore-evidence.test.ts",
  "test/e2e/server/auto-join-volumes.test.ts",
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
    experimental: { fsModuleCache: true },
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
