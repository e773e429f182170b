// Kills a single member under load at random moments, sometimes during startup or with SIGTERM. The
// simulation's checkers then verify what its clients have seen.
//
//   npm run suite crash -- --cycles 200 --seed 7        (see run.mjs)
//
// The seed decides the load and the moments of the kills; what the kill hits depends on the machine, so a
// seed that failed need not fail again. CRASH_TARGET=reference runs the same against the reference: a check
// of this test.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { have, type TargetName } from "../../support/index.js";
import { runCrashes } from "../faults/run.js";

const CYCLES = Number(process.env.CRASH_CYCLES ?? 4);
const SEED = Number(process.env.CRASH_SEED ?? 1);
const TARGET = (process.env.CRASH_TARGET ?? "process") as TargetName;
/** Of one member, before its history is checked. */
const CRASHES_MAX = 10;

const runs = Array.from({ length: Math.ceil(CYCLES / CRASHES_MAX) }, (_, i) => SEED + i);

test.skipIf(TARGET === "reference" && !have("reference")).each(runs)(
  `${TARGET}: nothing acknowledged is lost, seed %i`,
  async (seed) => {
    const folder = mkdtempSync(join(tmpdir(), "etcd-crash-"));
    const { violations, ...figures } = await runCrashes(seed, TARGET, folder, Math.min(CYCLES, CRASHES_MAX));
    if (CYCLES > CRASHES_MAX) console.log(JSON.stringify(figures));
    const texts = violations.map(({ checker, message }) => `${checker}: ${message}`);
    expect(texts, `its files: ${folder}`).toEqual([]);
    rmSync(folder, { recursive: true });
  },
);
