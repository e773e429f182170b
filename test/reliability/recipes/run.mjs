#!/usr/bin/env node
// npm run suite recipes -- --seeds 1-5000 [--models queue,lock] [--trace] [--library PATH]
//
// Runs the model-based tests of the client's recipes on a virtual clock.
//
//   --seeds A-B     these seeds; a single number N means 1-N (default 200)
//   --models a,b    of queue, lock, semaphore, election, registry, view, update, stm, calls, mirror,
//                   proclaim and transfers (default: all)
//   --trace         prints every fault and every revision
//   --library PATH  tests another build of the client: a built checkout, or its dist/client/index.js

import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { rolldown } from "rolldown";

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "200" },
    models: { type: "string" },
    trace: { type: "boolean" },
    library: { type: "string" },
  },
});

function entryOf(path) {
  return statSync(path).isDirectory() ? resolve(path, "dist/client/index.js") : resolve(path);
}

const otherLibrary = {
  name: "other-library",
  resolveId: (id) => (id === "#client" ? { id: entryOf(values.library), external: true } : null),
};

// The tests replace the global timers, so they need a process of their own. They are bundled, because Node
// cannot run all of TypeScript's syntax.
const directory = mkdtempSync(join(tmpdir(), "recipes-"));
const file = join(directory, "main.mjs");
let main;
try {
  const bundle = await rolldown({
    input: join(import.meta.dirname, "main.ts"),
    platform: "node",
    resolve: { conditionNames: ["source", "node", "import", "default"] },
    plugins: values.library === undefined ? [] : [otherLibrary],
  });
  await bundle.write({ file, codeSplitting: false });
  ({ main } = await import(pathToFileURL(file).href));
} finally {
  rmSync(directory, { recursive: true });
}
process.exitCode = await main(values);
