// Tests that our flags, commands, metrics and health endpoints equal etcd's, except for the differences that
// tools/compare-surface.md explains. Needs the release that this project implements in REFERENCE_ETCD_BIN.

import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { expect, test } from "vitest";
import { have, referenceBin, referenceRelease } from "../../../support/index.js";

const TOOL = resolve(import.meta.dirname, "../../../../tools/compare-surface.mjs");

test.runIf(have("reference") && referenceRelease() === "3.7")(
  "every difference is explained",
  () => {
    const { stdout, stderr, status } = spawnSync(process.execPath, [TOOL, referenceBin()], {
      encoding: "utf8",
    });
    expect(stdout + stderr).toMatch(
      /^\d+ differences, 0 of them not explained in tools\/compare-surface.md\n$/,
    );
    expect(status).toBe(0);
  },
  200_000,
);
