// Runs every workload of `etcdctl benchmark` once at a small size against an etcd-ts member, and tests the
// report.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type EmbeddedMember, newMember } from "../../support/index.js";
import { type Outcome, runOurs } from "./in-process.js";

let folder: string;
let etcd: EmbeddedMember;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "etcdctl-benchmark-"));
  etcd = await newMember("embedded").start();
});
afterAll(async () => {
  await etcd?.destroy();
  rmSync(folder, { recursive: true, force: true });
});

function run(...args: string[]): Promise<Outcome> {
  return runOurs({ args: ["benchmark", ...args, `--endpoints=${etcd.endpoint}`] });
}

interface Run {
  readonly summaries: readonly { readonly name: string; readonly count: number; readonly slowest: number }[];
}

test.each<[command: string, counts: Record<string, number>]>([
  ["put --clients 4 --conns 2 --total 50 --key-space-size 10 --compact-interval 10ms", { Puts: 50 }],
  ["put --total 4 --rate 20 --compact-interval 10ms --compact-index-delta 0", { Puts: 4 }],
  ["range a z --total 20 --consistency s --target-leader", { Ranges: 20 }],
  ["txn-put --total 20 --txn-ops 3 --key-space-size 5", { Transactions: 20 }],
  ["watch --streams 2 --watch-per-stream 3 --put-total 10", { "Watches created": 6, "Events received": 60 }],
  ["watch-latency --streams 2 --watchers-per-stream 2 --total 5 --put-rate 0", { "Events received": 20 }],
  ["lease-keepalive --total 20 --clients 2", { Renewals: 20 }],
  ["stm --total 10 --clients 2 --keys 3 --keys-per-txn 2", { Transactions: 10 }],
  ["stm --total 4 --stm-locker lock-client", { Transactions: 4 }],
  ["mvcc put --total 30 --txn --txn-ops 2", { "Transactions stored": 30 }],
])("%s", async (command, counts) => {
  const { code, stdout, stderr } = await run(...command.split(" "), "-w", "json");
  expect([code, stderr]).toEqual([0, ""]);
  const { summaries } = JSON.parse(stdout) as Run;
  expect(Object.fromEntries(summaries.map(({ name, count }) => [name, count]))).toEqual(counts);
  expect(Math.min(...summaries.map(({ slowest }) => slowest))).toBeGreaterThan(0);
});

test("exits at once when no server responds", async () => {
  const args = "benchmark put --total 50 --command-timeout 300ms --endpoints 127.0.0.1:1".split(" ");
  const { code, stdout, stderr } = await runOurs({ args });
  expect([code, stdout]).toEqual([1, ""]);
  expect(stderr).toMatch(/^\{.*connection refused.*\}\nError: context deadline exceeded\n$/);
});

test("randomized workloads run and report their request counts", async () => {
  const mixed = JSON.parse((await run("txn-mixed", "--total", "40", "-w", "json")).stdout) as Run;
  expect(mixed.summaries.reduce((sum, { count }) => sum + count, 0)).toBe(40);
  const gets = JSON.parse((await run("watch-get", "--watchers", "20", "-w", "json")).stdout) as Run;
  expect(gets.summaries[0].count).toBeGreaterThan(0);
});

test("the report is a self-contained page, and compares this run with an earlier one", async () => {
  const [first, second] = ["first.html", "second.html"].map((name) => join(folder, name));
  const { stdout } = await run("put", "--total", "20", "--report", first);
  expect(stdout).toMatch(/^ {2}Requests\/sec:\t\d+\.\d+$/m);
  expect(await run("put", "--total", "10", "--report", second, "--compare-with", first)).toMatchObject({
    code: 0,
  });
  const page = readFileSync(second, "utf8");
  expect(page).toContain("<h1>benchmark put --total=10</h1>");
  expect(page).toContain("<tr><th>count</th><td>10</td><td>20</td><td>-50 %</td></tr>");
  expect(page.match(/<path class="before"/g)).toHaveLength(2);
  expect(page).not.toMatch(/https?:|NaN|Infinity|undefined/);

  writeFileSync(first, "<html>");
  const refused = await run("put", "--compare-with", first);
  expect(refused).toMatchObject({
    code: 128,
    stderr: `Error: ${first} is not a report of etcdctl benchmark\n`,
  });
});

test("a report that cannot be written is rejected before the run", async () => {
  const report = join(folder, "nowhere", "report.html");
  expect(await run("put", "--total", "10", "--report", report)).toEqual({
    stdout: "",
    stderr: `Error: open ${report}: no such file or directory\n`,
    code: 6,
  });
});

test("flags that contradict each other are rejected", async () => {
  expect((await run("put", "--key-space-size", "0")).stderr).toContain(
    "expected positive --key-space-size, got (0)",
  );
  expect((await run("txn-put", "--txn-ops", "2")).stderr).toContain("a key only once");
  expect((await run("range", "a", "--consistency", "x")).stderr).toContain("--consistency must be l or s");
});
