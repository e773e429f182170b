// Runs the client tests and examples of every release against today's built package:
//
//   npm run suite released-clients                         # all releases
//   npm run suite released-clients -- --project fafbd25b   # one
//
// Each release's tests come from the git history, and are unpacked into a directory whose package.json, bin
// and dist are today's. A test that imports a public module gets today's build. Modules that were never
// public are only scaffolding for the tests, so those stay the release's own. The unit tests in src/client
// are not run: they import files that an application cannot. The tests are unchanged, except as
// repaired-tests.ts says.

import { copyFileSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineConfig, type Plugin, type TestProjectInlineConfiguration } from "vitest/config";
import { TimesReporter } from "../../support/times-reporter.js";
import { checkOut, ROOT } from "./checkout.js";
import { clientTestsOf, RELEASES } from "./excluded-tests.js";
import { repairTests } from "./repaired-tests.js";

const PUBLIC_MODULES: Readonly<Record<string, string>> = {
  "#client": "dist/esm/client.js",
  "#embed": "dist/esm/embed.js",
  "#proto": "dist/esm/proto.js",
};

const unpacked = mkdtempSync(join(tmpdir(), "released-tests-"));
process.once("exit", () => rmSync(unpacked, { recursive: true, force: true }));

function unpack(release: string): string {
  const directory = join(unpacked, release);
  checkOut(release, directory);
  rmSync(join(directory, "bin"), { recursive: true });
  for (const name of ["bin", "dist"]) symlinkSync(join(ROOT, name), join(directory, name));
  copyFileSync(join(ROOT, "package.json"), join(directory, "package.json"));
  repairTests(release, directory);
  return directory;
}

function resolveModules(release: string, directory: string): Plugin {
  return {
    name: "released-modules",
    enforce: "pre",
    resolveId(id, importer) {
      if (!id.startsWith("#")) return undefined;
      // A test uses the clients of an embedded member with today's recipes, so both must be of one build.
      const users = [clientTestsOf(release), "test/support/embedded-member.ts"];
      const isPublicUse =
        id in PUBLIC_MODULES && users.some((user) => importer?.startsWith(join(directory, user)));
      return isPublicUse ? join(ROOT, PUBLIC_MODULES[id]) : join(directory, "src", id.slice(1), "index.ts");
    },
  };
}

function projectOf(release: string): TestProjectInlineConfiguration {
  const directory = unpack(release);
  return {
    root: directory,
    plugins: [resolveModules(release, directory)],
    test: {
      name: release,
      include: [`${clientTestsOf(release)}/*.test.ts`],
      globalSetup: release === "4bf73d9" ? [] : ["test/support/global-setup.ts"],
      setupFiles: [join(ROOT, "test/support/cpu-time.ts"), join(import.meta.dirname, "skip-excluded.ts")],
      // Today's tests cover the Go etcd.
      env: { TARGETS: "process" },
      server: { deps: { external: [new RegExp(`^${ROOT}/dist/`)] } },
      pool: "forks",
      isolate: false,
      testTimeout: 300_000,
      hookTimeout: 300_000,
      expect: { poll: { timeout: 100_000 } },
    },
  };
}

// The tests spend most of their time waiting for leases and elections.
export default defineConfig({
  test: { maxWorkers: 4, reporters: ["default", new TimesReporter()], projects: RELEASES.map(projectOf) },
});
