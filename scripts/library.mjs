#!/usr/bin/env node
// Builds the files that applications load, from the modules in dist.
//
// dist/esm has the entry points as ES modules. They are bundled, because Node spends far more time on finding
// and linking hundreds of small files than on running them. All entry points are bundled together, so they
// share their classes, and an application loads only the chunks that its entry point needs.
//
// dist/cjs is the same in CommonJS, with its types, for consumers that cannot `require` ES modules: jest, which has
// its own `require`, and TypeScript with the module resolution `node16` or `node10`. In Node itself, the condition
// `module-sync` in package.json makes `require` and `import` load the same modules.

import { readFileSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { copyTypes, writeModules } from "./library-files.mjs";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/** The package's entry points, such as "./client". */
const ENTRY_POINTS = Object.keys(exports).filter((name) => name.startsWith("./") && !name.endsWith(".json"));

/** The modules that stay files of their own, under the same path as in dist. */
const SEPARATE = [
  // It must run before @peculiar/x509 loads, and a chunk requires its packages before it runs its own code.
  "certificates/reflect-metadata",
  // It tells from the path of the file that runs whether an application has bundled it.
  "base/bundling",
];

for (const format of ["esm", "cjs"]) {
  rmSync(join(root, "dist", format), { recursive: true, force: true });
  await writeModules(ENTRY_POINTS, format, join(root, "dist", format), SEPARATE);
}
copyTypes(ENTRY_POINTS, join(root, "dist/cjs/types"));
