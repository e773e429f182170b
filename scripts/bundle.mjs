#!/usr/bin/env node
// Bundles the page of the console into dist/console, and the compiled etcd and etcdctl into dist/bundle, from where bin/launch.js starts
// them with compiled code. The latter are scripts, not modules, because V8's compiled code can be kept for those in every version of Node.
// Programs that import the package, and the simulation, use the plain modules in dist.

import { createHash } from "node:crypto";
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { DESCRIPTORS } from "./descriptors.mjs";
import { ownUrl } from "./own-url.mjs";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const folder = join(root, "dist/bundle");

/** What reads and writes of keys need is in one file: each more is two to open. */
const ONE_FILE = {
  groups: [{ name: "kv", test: /dist.cli.(?:etcdctl.(?:commands.(?:get|put|del)|main)|print.simple)\.js$/ }],
};

/** What a start does not need: bin/launch.js loads each of these files when something in it is used. */
const LATER = {
  includeDependenciesRecursively: false,
  groups: [
    { name: "later-descriptor", test: /@bufbuild.*wkt.google/ },
    { name: "later-protobuf", test: /@bufbuild/ },
    {
      name: (path) => `later-${basename(path, ".js")}`,
      debugName: "one by one",
      test: /dist.(?:proto.gen|server.auth.jwt|server.api.reflection|peer.tls-agent)/,
    },
    { name: "later-json", test: /dist.(?:proxy.json\b|client.caller)/ },
    { name: "later-client", test: /dist.(?:client|proxy)\b/ },
    // The rest of a member is one file: each use of a name from another one calls a getter. Only main.js stays out, as it may load one of the
    // files above, which need the member's file to have run to its end.
    { name: "member", tags: ["$initial"], test: (path) => !/cli.etcd.main\.js$/.test(path) },
  ],
};

async function bundle(program, options, output, input = { [program]: `dist/cli/${program}/main.js` }) {
  const made = await rolldown({
    cwd: root,
    input,
    platform: "node",
    plugins: [ownUrl(folder, "__url"), DESCRIPTORS],
    preserveEntrySignatures: false,
    // It warns that the commands which load modules late load a few files more than they could, and that those of ONE_FILE are not loaded late.
    checks: { ineffectiveChunkOptimization: false, ineffectiveDynamicImport: false },
    ...options,
  });
  const names = { entryFileNames: "[name].js", chunkFileNames: `${program}-[name]-[hash].js` };
  // Each start reads the files whole.
  const comments = { jsdoc: false, annotation: false };
  const { output: files } = await made.write({ dir: folder, format: "cjs", comments, ...names, ...output });
  await made.close();
  for (const { fileName } of files) seal(join(folder, fileName));
  return files.map(({ fileName }) => fileName);
}

/** What bin/launch.js gives to each file. */
const PARAMETERS = "exports, require, module, __filename, __dirname, __url";

/**
 * Makes a file ASCII, which is read faster, and a function, so that a start need not copy it into one. It begins with a name of its content,
 * under which its compiled code is kept.
 */
function seal(path) {
  const code = readFileSync(path, "utf8").replace(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  const name = createHash("sha256").update(code).digest("hex").slice(0, 16);
  writeFileSync(path, `// ${name}\n(function (${PARAMETERS}) { ${code}\n})`);
}

/** Where each module begins in a file of the bundle: [line, path in dist], for the callers in log lines. */
function modulesIn(name) {
  const lines = readFileSync(join(folder, name), "utf8").split("\n");
  return lines.flatMap((line, i) => {
    const path = /^\/\/(?:#region)? (?:dist\/)?([\w./@-]+\.js)$/.exec(line)?.[1];
    return path === undefined ? [] : [[i + 1, path]];
  });
}

/** The page is one script and one style sheet: browsers are to ask for nothing else. */
async function bundleConsole() {
  const [from, to] = [join(root, "src/console"), join(root, "dist/console")];
  const made = await rolldown({ cwd: root, input: { console: join(from, "main.ts") }, platform: "browser" });
  await made.write({ dir: to, format: "esm", entryFileNames: "[name].js", minify: true });
  await made.close();
  copyFileSync(join(from, "index.html"), join(to, "index.html"));
  const styles = [join(root, "node_modules/uplot/dist/uPlot.min.css"), join(from, "console.css")];
  writeFileSync(join(to, "console.css"), styles.map((path) => readFileSync(path, "utf8")).join("\n"));
}

/** Importing a module of ours does nothing by itself, so what is not used can be left out. There is one exception. */
const treeshake = { moduleSideEffects: [join(root, "dist/certificates/reflect-metadata.js")] };

rmSync(folder, { recursive: true, force: true });
await bundleConsole();
await bundle(
  "etcdctl",
  // The console needs the JSON gateway, which is among modules that load these.
  { treeshake, external: /^(?:ws|koffi)(?:\/|$)/ },
  { minify: true, codeSplitting: ONE_FILE },
);
// Packages with native code, and those that are seldom needed, stay where they are.
const external = /^(?:ws|yaml|koffi|cli-table3|cli-progress)(?:\/|$)/;
const files = await bundle("etcd", { external }, { codeSplitting: LATER });
await bundle("etcdutl", { treeshake, external }, { minify: true });
const threads = {
  "commit-worker": "dist/storage/backend/commit-worker.js",
  "hash-worker": "dist/storage/backend/hash-worker.js",
  "load-worker": "dist/backup/load-worker.js",
};
await bundle("worker", { treeshake }, {}, threads);
writeFileSync(
  join(folder, "etcd.json"),
  JSON.stringify(Object.fromEntries(files.map((name) => [name, modulesIn(name)]))),
);
