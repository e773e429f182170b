// ShellCheck checks the scripts that run on an operator's machines.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { shellScriptsIn } from "../../../scripts/shell-scripts.mjs";
import { have } from "../../support/needs.js";

const SRC = join(import.meta.dirname, "../../../src");

test.runIf(have("shellcheck")).each(shellScriptsIn(SRC))("ShellCheck accepts src/%s", (name) => {
  // SC2015 warns of `A && B || fail`, which these scripts use for "fail unless both".
  const options = ["--shell=sh", "--external-sources", "--source-path=SCRIPTDIR", "--exclude=SC2015"];
  const { status, stdout } = spawnSync("shellcheck", [...options, join(SRC, name)], { encoding: "utf8" });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
});
