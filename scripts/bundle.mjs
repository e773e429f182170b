#!/usr/bin/env node
// Bundles the web console into dist/console, and etcd, etcdctl, etcdutl and the worker threads into
// dist/bundle, from where bin/launch.js starts them with V8's code cache. The bundles are scripts rather than
// ES modules, because every version of Node supports a code cache for scripts. Applications that import the
// package get the files of library.mjs, and the simulation uses the unbundled modules in dist.

import { createHash } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { bundleConsole } from "./console/bundle.mjs";
import { DESCRIPTORS } from "./descriptors.mjs";
import { ownUrl } from "./own-url.mjs";

const root = resolve(dirname(fileURLToPath(import.meta.url)), "..");
const directory = join(root, "dist/bundle");

/** Keeps get, put and del in one file, because each further chunk means opening it and its code cache. */
const ONE_FILE = {
  groups: [{ name: "kv", test: /dist.cli.(?:etcdctl.(?:commands.(?:get|put|del)|main)|print.simple)\.js$/ }],
};

/** Chunks that a member does not need at startup. bin/launch.js loads each when an export is first used. */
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
    // The rest of a member is one chunk, because each access across chunks goes through a getter. Only
    // main.js stays outside: it may load one of the lazy chunks, which need the member's chunk to have
    // finished loading.
    { name: "member", tags: ["$initial"], test: (path) => !/cli.etcd.main\.js$/.test(path) },
  ],
};

/** Overrides `sideEffects` of package.json, so that a member keeps the modules that only check its limits. */
const KEEP_MODULES = {
  name: "keep-modules",
  transform: {
    filter: { id: /[/\\]dist[/\\]/ },
    handler: (_, path) => (path.startsWith(join(root, "dist")) ? { moduleSideEffects: true } : undefined),
  },
};

async function bundle(
  program,
  { plugins = [], ...options },
  output,
  input = { [program]: `dist/cli/${program}/main.js` },
) {
  const made = await rolldown({
    cwd: root,
    input,
    platform: "node",
    plugins: [ownUrl(directory, "__url"), DESCRIPTORS, ...plugins],
    preserveEntrySignatures: false,
    // Silences two expected warnings: that lazily loaded commands include a few more files than necessary,
    // and that the commands in ONE_FILE are not loaded lazily.
    checks: { ineffectiveChunkOptimization: false, ineffectiveDynamicImport: false },
    ...options,
  });
  const names = { entryFileNames: "[name].js", chunkFileNames: `${program}-[name]-[hash].js` };
  // Doc comments are stripped, because every start reads these files completely.
  const comments = { jsdoc: false, annotation: false };
  const { output: files } = await made.write({
    dir: directory,
    format: "cjs",
    comments,
    ...names,
    ...output,
  });
  await made.close();
  for (const { fileName } of files) seal(join(directory, fileName));
  return files.map(({ fileName }) => fileName);
}

/** The parameters that bin/launch.js passes to each file. */
const PARAMETERS = "exports, require, module, __filename, __dirname, __url";

/**
 * Prepares a file for bin/launch.js. It escapes the file to ASCII, which is faster to read, and wraps it in a
 * function, so that a start need not copy it into one. The first line is a hash of the content, which names
 * its code cache.
 */
function seal(path) {
  const code = readFileSync(path, "utf8").replace(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  const name = createHash("sha256").update(code).digest("hex").slice(0, 16);
  writeFileSync(path, `// ${name}\n(function (${PARAMETERS}) { ${code}\n})`);
}

/** Returns [line, path in dist] for each module in a bundle file, for the `caller` field of log lines. */
function modulesIn(name) {
  const lines = readFileSync(join(directory, name), "utf8").split("\n");
  return lines.flatMap((line, i) => {
    const path = /^\/\/(?:#region)? (?:dist\/)?([\w./@-]+\.js)$/.exec(line)?.[1];
    return path === undefined ? [] : [[i + 1, path]];
  });
}

/** With one exception, importing our modules has no side effects, so unused ones can be dropped. */
const treeshake = { moduleSideEffects: [join(root, "dist/certificates/reflect-metadata.js")] };

rmSync(directory, { recursive: true, force: true });
await bundleConsole(root);
await bundle(
  "etcdctl",
  // The console needs the JSON gateway, whose modules import these packages.
  { treeshake, external: /^ws(?:\/|$)/ },
  { minify: true, codeSplitting: ONE_FILE },
);
// Packages that have native code or are rarely needed are not bundled.
const external = /^(?:ws|yaml|cli-table3|cli-progress)(?:\/|$)/;
const files = await bundle("etcd", { external, plugins: [KEEP_MODULES] }, { codeSplitting: LATER });
await bundle("etcdutl", { treeshake, external }, { minify: true });
const threads = {
  "commit-worker": "dist/storage/backend/commit-worker.js",
  "encrypt-worker": "dist/backup/store/encrypt-worker.js",
  "hash-worker": "dist/storage/backend/hash-worker.js",
  "io-worker": "dist/rpc/threads/io-worker.js",
  "load-worker": "dist/backup/load-worker.js",
};
await bundle("worker", { treeshake }, {}, threads);
writeFileSync(
  join(directory, "etcd.json"),
  JSON.stringify(Object.fromEntries(files.map((name) => [name, modulesIn(name)]))),
);
