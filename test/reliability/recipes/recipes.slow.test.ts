// A few seeds of every model. `npm run suite recipes` runs more.

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { cases } from "#testing";

const RUNNER = fileURLToPath(new URL("run.mjs", import.meta.url));

test("the recipes keep their guarantees under seeded faults", async () => {
  const seeds = cases(10);
  const output = await new Promise<string>((resolve) => {
    execFile(process.execPath, [RUNNER, "--seeds", String(seeds)], (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    );
  });
  const models = [
    "queue",
    "lock",
    "semaphore",
    "election",
    "registry",
    "view",
    "update",
    "stm",
    "calls",
    "mirror",
    "proclaim",
    "transfers",
  ];
  const verdicts = output.split("\n").filter((line) => line !== "" && !line.startsWith("  seen:"));
  expect(verdicts).toEqual(models.map((model) => `${model}: 0 of ${seeds} seeds failed`));
  for (const situation of [
    "job done",
    "response lost",
    "process killed",
    "held",
    "change seen",
    "election",
    "ping",
    "change mirrored",
    "proclaimed",
    "slow event ended",
  ])
    expect(output).toContain(situation);
});
