#!/usr/bin/env node
// npm run suite applications -- [--only kubernetes|patroni|...]: other people's software on this etcd. Each
// folder here is one of them.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";

const { values } = parseArgs({ options: { only: { type: "string", default: "" } } });
const root = join(import.meta.dirname, "../../..");
const vitest = join(root, "node_modules/vitest/vitest.mjs");
const { status } = spawnSync(
  process.execPath,
  [
    vitest,
    "run",
    "--no-file-parallelism",
    "--project",
    "applications",
    join("test/ecosystem/applications", values.only),
  ],
  { cwd: root, stdio: "inherit" },
);
process.exitCode = status ?? 1;
