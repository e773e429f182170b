#!/usr/bin/env node
// npm run suite package [-- NAME...]: the package as projects use it. Packs this checkout, installs the file
// beside the tools of Node projects into an empty folder, and runs each kind of program there: one row per
// kind, exit code 1 if one fails. A runtime that npm has no binary of for this platform is left out, and the
// row says so.

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { npm, packBoth, ROOT } from "./pack.mjs";

/** A row takes seconds; on a machine that is busy with other things it may take minutes. */
const TIMEOUT_MS = 600_000;
const PLATFORM = `${process.platform}-${process.arch}`;
const TOOLS = {
  "@types/jest": "30",
  "@types/node": "26",
  esbuild: "0.28",
  jest: "30",
  pino: "10",
  "ts-jest": "29",
  typescript: "5.9",
  // Ten times as fast, but it no longer has `node10`.
  "typescript-7": "npm:typescript@7",
  // The oldest that works, as docs/client.md says.
  "typescript-5.7": "npm:typescript@5.7",
  vitest: "5",
  webpack: "5",
  winston: "3",
};
/** Runtimes whose binaries are npm packages: name -> [package, version, program in it]. */
const RUNTIMES = {
  Bun: [`@oven/bun-${PLATFORM}`, "1", "bin/bun"],
  Deno: [`@deno/${PLATFORM}${process.platform === "linux" ? "-glibc" : ""}`, "2", "deno"],
};

const IMPORTS = `
import { Client, utf8Text } from "etcd-ts/client";
import { Etcd } from "etcd-ts/embed";
`;
const REQUIRES = `
const { Client, utf8Text } = require("etcd-ts/client");
const { Etcd } = require("etcd-ts/embed");
`;
const GREETING = `
async function greeting() {
  const settings = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };
  const etcd = await Etcd.start({ ...settings, logLevel: "error" }, { memory: true });
  const client = new Client({ endpoints: ["127.0.0.1:" + etcd.clientPort()] });
  await client.kv.put("greeting", "hello");
  const { kvs } = await client.kv.get("greeting");
  const metrics = await (await fetch("http://127.0.0.1:" + etcd.clientPort() + "/metrics")).text();
  if (!metrics.includes("etcd_server_has_leader 1")) throw new Error(metrics);
  client.close();
  await etcd.stop();
  return utf8Text(kvs[0].value);
}
`;
/** A data directory needs a lock, which Node takes through node:ffi, and other runtimes through a program. */
const ON_DISK = GREETING.replace(" }, { memory: true }", ', dataDir: "data" }');
/** `etcdctl lock` starts a second etcdctl, which supervises the command. */
const LOCKING = `import { execFile } from "node:child_process"; import { promisify } from "node:util"; import { Etcd } from "etcd-ts/embed";
const etcd = await Etcd.start({ listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], logLevel: "error" }, { memory: true });
const args = ["../node_modules/etcd-ts/bin/etcdctl", "--endpoints=127.0.0.1:" + etcd.clientPort(), "lock", "x", "echo", "hello"];
console.log((await promisify(execFile)(process.execPath, args).finally(() => etcd.stop())).stdout);\n`;
const READ_REFERENCE = `(await import("node:fs")).readFileSync("node_modules/etcd-ts/docs/api/README.md");\n`;
const PRINT = "greeting().then((text) => console.log(text));\n";
const TEST = `test("greets", async () => { expect(await greeting()).toBe("hello"); }, TIMEOUT_MS);\n`.replace(
  "TIMEOUT_MS",
  TIMEOUT_MS,
);
const NODE_TEST = `test("greets", async () => assert.equal(await greeting(), "hello"));\n`;
const TYPED = `
import { byKey, Client, type GetResponse, json, type ObservedCall, op, text } from "etcd-ts";
import { Etcd3 } from "etcd-ts/compat/etcd3";
import { Etcd, type EtcdSettings } from "etcd-ts/embed";
import { prefixEnd } from "etcd-ts/parts";
import { RawNode } from "etcd-ts/raft";
import { StatusCode } from "etcd-ts/proto";
export const settings: EtcdSettings = { name: "m" };
export const get = (client: Client): Promise<GetResponse> => client.kv.get("k");
export const classes = [Client, Etcd, Etcd3, RawNode, StatusCode.OK, prefixEnd];
export const duration = ({ ms }: ObservedCall): number => ms;
const Pool = (value: unknown) => ({ size: Number(value) });
export async function use(client: Client): Promise<void> {
  const config = await client.view("config/", { codec: byKey({ pool: Pool, "flags/*": text }) });
  const size: number | undefined = config.get("config/pool")?.size;
  const flag: string | undefined = config.get("config/flags/beta");
  await client.enqueue("jobs/", { size, flag }, { key: "a" });
  await client.work("jobs/", { codec: json(Pool) }, async (job, { finish }) => {
    await finish([op.put("size", job.size.toFixed())]);
  });
  // @ts-expect-error a value cannot wait for a promise
  await client.view("config/", { codec: json(async (value) => String(value)) });
}
// @ts-expect-error a number is no key
export const wrong = (client: Client) => client.kv.get(1);
`;
/** The same program for the client package, whose operations also fit the other package's client. */
const TYPED_CLIENT = `${TYPED.replace(/^.*etcd-ts\/(?:embed|raft).*\n|^.*EtcdSettings.*\n|Etcd, |RawNode, /gm, "").replaceAll('"etcd-ts', '"etcd-ts-client')}
import { rpcpb } from "etcd-ts-client/proto";
export const ttl = async (client: Client): Promise<bigint> => (await client.call(rpcpb.Lease.method.leaseGrant, { TTL: 5n })).TTL;
export const mixed = (client: import("etcd-ts").Client) => client.kv.txn({ success: [op.put("a", "b")] });
`;
/** The client of one package, with the operations and error classes of the other, in both directions. */
const MIXED = `
import assert from "node:assert/strict";
import { Etcd } from "etcd-ts/embed";
const cluster = await Etcd.cluster(1, { memory: true });
for (const [one, other] of [["etcd-ts", "etcd-ts-client"], ["etcd-ts-client", "etcd-ts"]]) {
  const client = new (await import(one)).Client({ endpoints: cluster.endpoints });
  const { compare, EtcdError, op } = await import(other);
  const txn = { compare: [compare.version(one, "=", 0)], success: [op.put(one, "hello")] };
  assert.ok((await client.kv.txn(txn)).succeeded);
  const error = await client.kv.put("a", "b", { lease: 7n }).catch((error) => error);
  assert.ok(error instanceof EtcdError);
  assert.equal(error.row, (await import(other + "/proto")).ErrLeaseNotFound);
  await client.shutdown();
}
const etcd3 = new (await import("etcd-ts-client/compat/etcd3")).Etcd3({ hosts: cluster.endpoints });
console.log(await etcd3.get("etcd-ts-client").string());
etcd3.close();
await cluster.stop();
`;
/** Every entry point has the exports of its module, and they share their classes. */
const SAME_EXPORTS = `
import assert from "node:assert/strict";
import { createRequire } from "node:module";
const require = createRequire(import.meta.url);
const MODULES = { "": "client/public", "/parts": "client/parts", "/proto": "proto/public", "/compat/etcd3": "compat/etcd3/index" };
const namesIn = (module) => Object.keys(module).sort();
for (const name of ["etcd-ts", "etcd-ts-client"]) {
  for (const [entry, path] of Object.entries(name === "etcd-ts" ? { ...MODULES, "/embed": "embed/public", "/raft": "raft/public" } : MODULES)) {
    assert.deepEqual(namesIn(await import(name + entry)), namesIn(await import("../node_modules/etcd-ts/dist/" + path + ".js")));
  }
  const [client, parts, proto] = await Promise.all(["", "/parts", "/proto"].map((entry) => import(name + entry)));
  assert.equal(client.CallFailure, parts.CallFailure);
  assert.equal(client.KeyValue, proto.KeyValue);
  assert.equal(client.Client, require(name + "/client").Client);
}
const cluster = await require("etcd-ts/embed").Etcd.cluster(1, { memory: true });
assert.equal(cluster.client().constructor, require("etcd-ts").Client);
await cluster.stop();
`;
const CLIENT_SIZE = `
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
const home = "../node_modules/etcd-ts-client/";
const manifest = JSON.parse(readFileSync(home + "package.json", "utf8"));
assert.deepEqual(Object.keys(manifest).filter((key) => /dependencies|scripts|bin/i.test(key)), []);
const files = readdirSync(home, { recursive: true });
assert.deepEqual(files.filter((name) => /\\.(node|wasm)$/.test(name)), []);
const bytes = files.reduce((sum, name) => sum + Math.ceil(statSync(home + name).size / 4096) * 4096, 0);
assert.ok(bytes <= 5e6, bytes + " bytes");
for (const name of files.filter((name) => /\\.[jt]s$/.test(name)))
  assert.doesNotMatch(readFileSync(home + name, "utf8"), /^(?:import|export|const|let|var) .*(?:from |require\\()"(?!node:|\\.)/m, name);
`;

const json = (value) => `${JSON.stringify(value, null, 2)}\n`;
const jest = (config) => ["node_modules/jest/bin/jest.js", "--rootDir", ".", ...config];
const typescript = (module, moduleResolution, type, compiler = "typescript-7") => ({
  files: {
    "package.json": json({ type }),
    "main.ts": TYPED,
    "tsconfig.json": json({
      compilerOptions: { strict: true, noEmit: true, target: "es2022", types: ["node"] },
      files: ["main.ts"],
    }),
  },
  run: [
    `node_modules/${compiler}/bin/tsc`,
    "-p",
    ".",
    "--module",
    module,
    "--moduleResolution",
    moduleResolution,
  ],
});

/** The same row for the client package. */
const ofClient = (row) => ({ ...row, files: { ...row.files, "main.ts": TYPED_CLIENT } });
const beside = (name) => readFileSync(join(import.meta.dirname, name), "utf8");

/**
 * Bundles bundled-server.mjs, and runs it where no package can be found.
 * @param alias the files that esbuild takes in place of the package's entry points
 */
const bundled = (format, alias = {}) => ({
  files: {
    "app.mjs": beside("bundled-server.mjs"),
    "main.mjs": `import { execFileSync } from "node:child_process"; import { resolve } from "node:path"; import { buildSync } from "esbuild";
// The directory has the same name as that of our own bundles, which the logger must not take it for.
const outfile = resolve("../../bundle/app.${format === "esm" ? "mjs" : "cjs"}");
const { warnings } = buildSync({ entryPoints: ["app.mjs"], bundle: true, platform: "node", format: "${format}", outfile, alias: ${JSON.stringify(alias)} });
if (warnings.length > 0) throw new Error(warnings[0].text);
execFileSync(process.execPath, [outfile], { stdio: "inherit" });\n`,
  },
  run: ["main.mjs"],
  prints: "hello",
});

/** Name -> files of the program, what runs it (`node` unless `with` says so), and a text that it prints. */
const ROWS = {
  "git URL": {
    files: { "package.json": "{}", "main.mjs": IMPORTS + READ_REFERENCE + GREETING + PRINT },
    isFromGit: true,
    run: ["main.mjs"],
    prints: "hello",
  },
  "the reference needs every comment": {
    files: {},
    run: [join(import.meta.dirname, "missing-comments.mjs")],
  },
  "ES module": { files: { "main.mjs": IMPORTS + GREETING + PRINT }, run: ["main.mjs"], prints: "hello" },
  CommonJS: { files: { "main.cjs": REQUIRES + GREETING + PRINT }, run: ["main.cjs"], prints: "hello" },
  "both forms have one class": {
    files: {
      "main.cjs": `import("etcd-ts").then((m) => console.log(m.Client === require("etcd-ts").Client));\n`,
    },
    run: ["main.cjs"],
    prints: "true",
  },
  "TypeScript nodenext, ES module": typescript("nodenext", "nodenext", "module"),
  "TypeScript nodenext, CommonJS": typescript("nodenext", "nodenext", "commonjs"),
  "TypeScript node16, ES module": typescript("node16", "node16", "module"),
  "TypeScript node16, CommonJS": typescript("node16", "node16", "commonjs"),
  "TypeScript node10": typescript("commonjs", "node10", "commonjs", "typescript"),
  "TypeScript bundler": typescript("esnext", "bundler", "module"),
  "TypeScript 5.7": typescript("nodenext", "nodenext", "module", "typescript-5.7"),
  "client package, TypeScript nodenext": ofClient(typescript("nodenext", "nodenext", "module")),
  "client package, TypeScript node16": ofClient(typescript("node16", "node16", "commonjs")),
  "client package, TypeScript node10": ofClient(typescript("commonjs", "node10", "commonjs", "typescript")),
  "client package, size": { files: { "main.mjs": CLIENT_SIZE }, run: ["main.mjs"] },
  "client package, beside etcd-ts": { files: { "main.mjs": MIXED }, run: ["main.mjs"], prints: "hello" },
  "client package, in Bun": { files: { "main.mjs": MIXED }, with: "Bun", run: ["main.mjs"], prints: "hello" },
  "exports and classes": { files: { "main.mjs": SAME_EXPORTS }, run: ["main.mjs"] },
  "pino and winston": {
    files: { "main.mjs": beside("logged-errors.mjs") },
    run: ["main.mjs"],
    prints: "hello",
  },
  "jest, require": {
    files: { "a.test.js": REQUIRES + ON_DISK + TEST },
    run: jest([]),
  },
  "jest, import": {
    files: { "a.test.mjs": IMPORTS + GREETING + TEST },
    run: ["--experimental-vm-modules", ...jest(["--testMatch", "**/*.mjs"])],
  },
  "jest, ts-jest": {
    files: {
      "a.test.ts": IMPORTS + GREETING + TEST,
      "tsconfig.json": json({
        compilerOptions: { module: "commonjs", target: "es2022", esModuleInterop: true },
      }),
      "jest.config.js": `module.exports = { preset: "ts-jest" };\n`,
    },
    run: jest([]),
  },
  vitest: {
    files: { "a.test.js": `import { expect, test } from "vitest";${IMPORTS}${GREETING}${TEST}` },
    run: ["node_modules/vitest/vitest.mjs", "run", "--root", "."],
  },
  "node:test": {
    files: {
      "a.test.mjs": `import assert from "node:assert";import { test } from "node:test";${IMPORTS}${GREETING}${NODE_TEST}`,
    },
    run: ["--test", "a.test.mjs"],
  },
  Bun: { files: { "main.ts": IMPORTS + ON_DISK + PRINT }, with: "Bun", run: ["main.ts"], prints: "hello" },
  "Bun, etcdctl lock": { files: { "main.mjs": LOCKING }, with: "Bun", run: ["main.mjs"], prints: "hello" },
  Deno: {
    files: { "main.ts": IMPORTS + ON_DISK + PRINT },
    with: "Deno",
    run: ["run", "--allow-all", "--no-check", "--node-modules-dir=manual", "main.ts"],
    prints: "hello",
  },
  "Deno, etcdctl lock": {
    files: { "main.mjs": LOCKING },
    with: "Deno",
    run: ["run", "--allow-all", "--no-check", "--node-modules-dir=manual", "main.mjs"],
    prints: "hello",
  },
  "esbuild, a server as CommonJS": bundled("cjs"),
  "esbuild, a server as ES module": bundled("esm"),
  // esbuild takes dist/cjs for `require` when the application sets any conditions of its own.
  "esbuild, a server from dist/cjs": bundled("cjs", {
    "etcd-ts/embed": "../node_modules/etcd-ts/dist/cjs/embed.js",
  }),
  "webpack, a server": {
    files: {
      "app.mjs": beside("bundled-server.mjs"),
      "main.mjs": `import { execFileSync } from "node:child_process"; import { resolve } from "node:path";
import { cpSync, rmSync } from "node:fs"; import { promisify } from "node:util"; import webpack from "webpack";
// Webpack keeps the path of each module, so the package is removed from there, as in a deployment.
const [output, alias] = [{ path: resolve("../../webpack"), filename: "app.cjs" }, { "etcd-ts/embed": resolve("../../webpack/etcd-ts/dist/esm/embed.js") }];
cpSync("../node_modules/etcd-ts/dist/esm", "../../webpack/etcd-ts/dist/esm", { recursive: true });
const modules = ["node_modules", resolve("../node_modules")];
const stats = await promisify(webpack)({ mode: "production", target: "node", entry: "./app.mjs", output, resolve: { alias, modules }, optimization: { minimize: false } });
rmSync("../../webpack/etcd-ts", { recursive: true });
if (stats.hasErrors() || stats.hasWarnings()) throw new Error(stats.toString("errors-warnings"));
execFileSync(process.execPath, [resolve(output.path, "app.cjs")], { stdio: "inherit" });\n`,
    },
    run: ["main.mjs"],
    prints: "hello",
  },
  "dist/cjs is not taken for a bundle": {
    files: {
      "main.cjs": `const { Etcd } = require("../node_modules/etcd-ts/dist/cjs/embed.js");
Etcd.start({ dataDir: "data", listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] }).then(async (etcd) => {
  // This needs a worker thread, which a bundle cannot start.
  await etcd.client().maintenance.hash();
  await etcd.stop();
});\n`,
    },
    run: ["main.cjs"],
  },
  "esbuild, the package external": {
    files: {
      "app.mjs": `${IMPORTS}const etcd = await Etcd.start({ listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] });
await etcd.client().maintenance.hash();
await etcd.stop();
console.log("hello");\n`,
      "main.mjs": `import { buildSync } from "esbuild";
buildSync({ entryPoints: ["app.mjs"], bundle: true, platform: "node", format: "esm", external: ["etcd-ts"], outfile: "out/app.mjs" });
await import("./out/app.mjs");\n`,
    },
    run: ["main.mjs"],
    prints: "hello",
  },
  "esbuild, a client in one file": {
    files: {
      "client.mjs": `import { Client, utf8Text } from "etcd-ts";
const client = new Client({ endpoints: [process.argv[2]] });
await client.kv.put("greeting", "hello");
console.log(utf8Text((await client.kv.get("greeting")).kvs[0].value));
client.close();\n`,
      "main.mjs": `import { execFile } from "node:child_process"; import { buildSync } from "esbuild"; import { Etcd } from "etcd-ts/embed";
buildSync({ entryPoints: ["client.mjs"], bundle: true, platform: "node", format: "esm", outfile: "out/client.mjs" });
const etcd = await Etcd.start({ listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], logLevel: "error" }, { memory: true });
execFile(process.execPath, ["out/client.mjs", "127.0.0.1:" + etcd.clientPort()], async (error, text) => {
  console.log(error ?? text);
  await etcd.stop();
});\n`,
    },
    run: ["main.mjs"],
    prints: "hello",
  },
};

const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), "etcd-consumers-"));
const project = join(folder, "project");

/** Runs the README's command, with the default of npm 12 in any version of npm. */
function installFromGit(home) {
  const [, words] = /`npm (install [^`]*)git\+URL`/.exec(readFileSync(join(ROOT, "README.md"), "utf8"));
  return npm(home, "--allow-git=none", ...words.trim().split(" "), `git+file://${ROOT}`);
}

/**
 * Packs this checkout, whose dist is up to date, and installs everything at once. npm passes over optional
 * packages that it lacks.
 */
async function install() {
  const dependencies = { ...(await packBoth(folder)), ...TOOLS };
  const optionalDependencies = Object.fromEntries(Object.values(RUNTIMES));
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), json({ dependencies, optionalDependencies }));
  await npm(project, "install");
}

async function runRow(name, { files, run: args, prints, with: runtime, isFromGit }) {
  const [from, , path] = RUNTIMES[runtime] ?? [];
  const program = runtime === undefined ? process.execPath : join(project, "node_modules", from, path);
  if (!existsSync(program)) return `left out: npm has no ${runtime} for ${PLATFORM}`;
  const home = join(isFromGit ? folder : project, name.replace(/\W+/g, "-"));
  mkdirSync(home, { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text);
  }
  const env = { ...process.env, NODE_OPTIONS: "", CI: "true" };
  try {
    // The commit that is checked out. npm clones it, installs what the build needs, and builds.
    if (isFromGit) await installFromGit(home);
    const options = { cwd: home, env, timeout: TIMEOUT_MS };
    const { stdout, stderr } = await run(
      program,
      args.map((arg) => arg.replace(/^node_modules/, "../node_modules")),
      options,
    );
    if (stderr.includes("ExperimentalWarning: FFI")) return `FAILED: it warned ${stderr}`;
    return prints === undefined || stdout.trim() === prints ? "ok" : `FAILED: it printed ${stdout}`;
  } catch (error) {
    return `FAILED: ${error.message}\n${error.stdout}`;
  }
}

const asked = process.argv.slice(2);
const waiting = Object.entries(ROWS).filter(
  ([name]) => asked.length === 0 || asked.some((part) => name.includes(part)),
);
const installed = install();

/** Runs one row after the other. Those from git need nothing that is installed. */
async function work() {
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const [name, row] = next;
    if (!row.isFromGit) await installed;
    const start = performance.now();
    const result = await runRow(name, row);
    if (result.startsWith("FAILED")) process.exitCode = 1;
    console.log(
      `${name.padEnd(32)} ${((performance.now() - start) / 1000).toFixed(0).padStart(3)} s  ${result}`,
    );
  }
}

try {
  await Promise.all(Array.from({ length: availableParallelism() }, work));
} finally {
  rmSync(folder, { recursive: true, force: true });
}
