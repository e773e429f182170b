// Kubernetes' own tests of its storage layer, which start an etcd for each test: here one of the members
// under test.

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { have, ownBin, referenceBin, referenceRelease, selectedTargets } from "../../../support/index.js";

const CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "etcd-ts-world");
const BUILD_MS = 1_800_000;
const RUN_MS = 900_000;
const PACKAGE = "pkg/storage/etcd3";

const COMMANDS = {
  process: `${process.execPath} ${join(ownBin(), "etcd")}`,
  reference: join(referenceBin(), "etcd"),
};

/** The module's directory, as a copy whose test server is ours. Returns the built tests of the package. */
function buildTests(): string {
  const cwd = join(import.meta.dirname, "apiserver");
  const { Dir: source, Version: version } = JSON.parse(
    execFileSync("go", ["mod", "download", "-json", "k8s.io/apiserver"], { cwd, encoding: "utf8" }),
  );
  const copy = join(CACHE, `apiserver-${version}`);
  if (!existsSync(copy)) {
    cpSync(source, copy, { recursive: true });
    execFileSync("chmod", ["-R", "u+w", copy]);
  }
  cpSync(
    join(import.meta.dirname, "storage/test_server.go"),
    join(copy, PACKAGE, "testserver/test_server.go"),
  );
  const program = join(copy, PACKAGE, "etcd3.test");
  execFileSync("go", ["test", "-c", "-trimpath", "-vet=off", "-o", program, `./${PACKAGE}`], {
    cwd: copy,
    stdio: "inherit",
  });
  return program;
}

describe.runIf(have("go"))("kubernetes' tests of its storage layer", () => {
  let program: string;
  beforeAll(() => {
    program = buildTests();
  }, BUILD_MS);

  test.each(selectedTargets())("pass on %s", { timeout: RUN_MS }, (target) => {
    const isOld = target === "reference" && referenceRelease() === "3.5";
    const { stdout, status } = spawnSync(program, ["-test.v", "-test.parallel=2"], {
      cwd: join(program, ".."),
      encoding: "utf8",
      maxBuffer: 1 << 30,
      env: {
        ...process.env,
        ETCD_COMMAND: COMMANDS[target],
        ETCD_PROGRESS_FLAG: `--${isOld ? "experimental-" : ""}watch-progress-notify-interval`,
      },
    });
    const results = [...stdout.matchAll(/^--- (PASS|FAIL): (\w+)/gm)];
    expect(results.filter(([, result]) => result === "FAIL").map(([, , name]) => name)).toEqual([]);
    expect(results.length).toBeGreaterThan(50);
    expect(status).toBe(0);
  });
});
