// A process with one run: `run-worker.js SEED KIND FOLDER yes|no DELAY_MS MEMBERS`. It sends its report, and then
// waits for its end: the campaign kills it with all members that it has started. When the campaign itself has ended,
// the process does the same.

import type { TargetName } from "../../support/index.js";
import { runFaults } from "./run.js";

const [seed, kind, folder, canStall, delayMs, members] = process.argv.slice(2);

process.once("disconnect", () => process.kill(-process.pid, "SIGKILL"));
runFaults(
  Number(seed),
  kind as TargetName,
  folder,
  canStall === "yes",
  Number(delayMs),
  Number(members),
).then(
  (report) => process.send!({ report }),
  (error: unknown) => process.send!({ error: error instanceof Error ? error.stack : String(error) }),
);
