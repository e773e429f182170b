#!/usr/bin/env node
// npm run suite crash -- --cycles 200 --seed 7 [--target process]
//
// Kills a member under load at random moments, sometimes while it starts. After each restart every
// acknowledged write is there, nothing is there that was not sent, revisions did not go back, and leases live
// on.

import { runSeeded } from "../../support/run-seeded.mjs";

runSeeded(
  "test/reliability/crash",
  "CRASH",
  { cycles: "200", target: "process" },
  ({ cycles, target }) => `${cycles} crashes of ${target}`,
);
