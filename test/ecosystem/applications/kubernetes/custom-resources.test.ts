// Kubernetes' own integration tests of custom resources, unchanged. Each starts an API server inside the test
// program, and all of a package share one of the members under test.

import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { have, newMember, selectedTargets } from "../../../support/index.js";
import { BUILD_MS, buildTests, copyModule, RUN_MS, runTests } from "./go-tests.js";

const MODULE = "k8s.io/apiextensions-apiserver";
/** The packages, and how many top-level tests each has. */
const PACKAGES = [
  ["test/integration", 76],
  ["test/integration/conversion", 4],
] as const;

describe.runIf(have("go")).each(PACKAGES)("kubernetes' tests of custom resources in %s", (path, count) => {
  let copy: string;
  let program: string;
  beforeAll(() => {
    copy = copyModule(MODULE);
    program = buildTests(join(copy, path));
  }, BUILD_MS);

  test.each(selectedTargets())("pass on %s", { timeout: 2 * RUN_MS }, async (target) => {
    await using member = newMember(target);
    await member.start();
    const { passed, failed, status, report } = await runTests(program, {
      KUBE_INTEGRATION_ETCD_URL: member.clientUrl,
      // A program that was built with -trimpath finds its certificates below these two, as under Bazel.
      TEST_SRCDIR: copy.slice(0, -MODULE.length),
      TEST_WORKSPACE: ".",
    });
    expect({ failed, status }, report).toEqual({ failed: [], status: 0 });
    expect(passed).toHaveLength(count);
  });
});
