#!/usr/bin/env node
// The entry point of `npm run explore`, the model checker that searches all behaviours of small clusters. It
// gives src/sim/explore access to the command line and to files. See `npm run explore -- --help`.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { main } from "../dist/sim/explore/main.js";
import "./print.mjs"; // the tool ends quietly when its output is piped into `head`

const files = {
  read: (path) => (existsSync(path) ? readFileSync(path, "utf8") : undefined),
  write: (path, text) => writeFileSync(path, text),
};
process.exitCode = await main(process.argv.slice(2), files);
