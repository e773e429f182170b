#!/usr/bin/env node
// Runs one of etcd's own test suites against our etcd and etcdctl. The suites come unchanged from the Go module
// go.etcd.io/etcd/tests/v3, whose version test/compatibility/reference-3.7/go.mod sets.
//
// usage: node test/compatibility/etcd-suites/run.mjs common|robustness [--short] [--run PATTERN] [--count N] [--bin DIRECTORY]
//
//   --short   runs the part that CI runs
//   --run     runs the tests that match this pattern of `go test`, even if they are excluded
//   --count   runs each test N times; robustness chooses its faults at random
//   --bin     tests the programs in this directory instead, such as those of the Go etcd
//
// It needs Go. The suites use fixed ports of localhost from 20000 on, so run only one at a time.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { createWriteStream, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { countShortcuts, describeShortcuts } from "../../support/harness.mjs";
import { SUITES } from "./suites.mjs";

const ROOT = resolve(import.meta.dirname, "../../..");
const MODULE = "go.etcd.io/etcd/tests/v3";
/** Where robustness asks its three members for their gofail failpoints. */
const FAILPOINT_PORTS = [12381, 22381, 32381];
/** Where those members serve clients. */
const CLIENT_URLS = [20000, 20005, 20010].map((port) => `http://localhost:${port}`);
/** The lines in which the suites say why a test has failed. */
const CAUSE = /^panic:|^\s+(?:Error(?: Trace)?|(?:main_test|traffic|execute)\.go:\d+):/;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    short: { type: "boolean", default: false },
    run: { type: "string" },
    count: { type: "string", default: "1" },
    bin: { type: "string", default: join(ROOT, "bin") },
  },
});
const [name] = positionals;
if (positionals.length !== 1 || !Object.hasOwn(SUITES, name)) {
  console.error(`etcd-suites: name one suite: ${Object.keys(SUITES).join(" or ")}`);
  process.exit(2);
}

function go(...args) {
  const options = {
    cwd: join(ROOT, "test/compatibility/reference-3.7"),
    encoding: "utf8",
    stdio: ["ignore", "pipe", 2],
  };
  try {
    return execFileSync("go", args, options).trim();
  } catch (error) {
    console.error(`etcd-suites: ${error.code === "ENOENT" ? "Go is not installed" : error.message}`);
    process.exit(1);
  }
}

/** Our programs have no failpoints. Told so, the suite chooses among the faults that need none. */
async function serveEmptyFailpointList(port) {
  const server = createServer((request, response) => {
    response.statusCode = request.method === "GET" && request.url === "/" ? 200 : 404;
    response.end();
  });
  await once(server.listen(port, "127.0.0.1").unref(), "listening");
}

function selection({ excluded, short }) {
  if (values.run !== undefined) return [`-test.run=${values.run}`];
  return [`-test.skip=${excluded}`, ...(values.short ? [`-test.run=${short}`] : [])];
}

/** Runs the suite, saves its whole output, and returns its exit code and the names of its tests by result. */
async function runSuite(program, cwd, logPath) {
  const args = ["-test.v", `-test.timeout=${values.short ? "10m" : "12h"}`, `-test.count=${values.count}`];
  args.push(`-bin-dir=${resolve(values.bin)}`, ...selection(SUITES[name]));
  const env = { ...process.env, RESULTS_DIR: cwd, E2E_TEST_MINIMAL: String(values.short) };
  const child = spawn(program, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  const log = createWriteStream(logPath);
  const results = { PASS: [], FAIL: [], SKIP: [] };
  for (const input of [child.stdout, child.stderr]) {
    createInterface(input).on("line", (line) => {
      log.write(`${line}\n`);
      if (CAUSE.test(line)) console.log(line);
      const [, result, test] = /^ *--- (PASS|FAIL|SKIP): (\S+)/.exec(line) ?? [];
      if (result === undefined) return;
      results[result].push(test);
      if (result !== "PASS" || !test.includes("/")) console.log(line);
    });
  }
  const [code] = await once(child, "close");
  await once(log.end(), "finish");
  return { code, results };
}

/** A test that has subtests does not count by itself: it also passes if none of them was selected. */
const leaves = (tests, all) => tests.filter((test) => !all.some((other) => other.startsWith(`${test}/`)));

const work = mkdtempSync(join(tmpdir(), `etcd-${name}-`));
const [program, cwd, logPath] = [`${name}.test`, name, "log"].map((file) => join(work, file));
// With the flags of scripts/reference-etcd-3.7, the two builds share their compiled packages.
go("test", "-c", "-trimpath", "-vet=off", "-tags=e2e", "-o", program, `${MODULE}/${name}`);
// The suites create sockets in their working directory, and find their certificates beside it.
mkdirSync(cwd);
symlinkSync(join(go("list", "-m", "-f", "{{.Dir}}", MODULE), "fixtures"), join(work, "fixtures"));
if (name === "robustness") await Promise.all(FAILPOINT_PORTS.map(serveEmptyFailpointList));

const stopCounting = name === "robustness" ? countShortcuts(() => CLIENT_URLS) : undefined;
const { code, results } = await runSuite(program, cwd, logPath);
if (stopCounting !== undefined) console.log(describeShortcuts(stopCounting()));
const all = Object.values(results).flat();
const [passed, failed, skipped] = Object.values(results).map((tests) => leaves(tests, all).length);
console.log(`${name} of ${go("list", "-m", MODULE)}: ${passed} passed, ${failed} failed, ${skipped} skipped`);
if (code === 0 && passed > 0) rmSync(work, { recursive: true });
else {
  console.error(
    `etcd-suites: ${code === 0 ? "no test ran" : "the suite failed"}. Its output is in ${logPath}`,
  );
  process.exitCode = 1;
}
