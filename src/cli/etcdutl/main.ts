// The entry point of `etcdutl`, the tool that works on snapshot files and data directories without a running
// member. It runs the command (run.ts) and exits with its exit code.

import { runToExit } from "../command/process.js";
import { runEtcdutl } from "./run.js";

void runToExit((streams) => runEtcdutl(process.argv.slice(2), streams));
