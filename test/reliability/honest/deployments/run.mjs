// Runs the script of script.mjs in each deployment of table.mjs, on etcd-ts and on the Go etcd, and prints one
// line per row. It needs Go and root on Debian, and installs the clients and proxies.
//
//   npm run suite deployments -- [OPTIONS]
//
//   --rows 1,7,nginx     only the rows with one of these numbers or values
//   --list               prints the rows instead of running them
//   --jobs 6             how many deployments exist at once; all but one of them are waiting
//   --checkout DIR       tests the server, the proxies and the client of another built checkout
//   --go-if-failed       runs the Go etcd only for a row in which a step fails, and so times no other row
//   --logs DIR           receives the programs' logs, and the time of each step in steps.json

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { inspect, parseArgs } from "node:util";
import { Cpu } from "./cpu.mjs";
import { Deployment } from "./deployment.mjs";
import { preparePrograms, ROOT } from "./programs.mjs";
import { Script } from "./script.mjs";
import { describeRow, ROWS, selectRows } from "./table.mjs";
import { isFlawless, judge } from "./verdict.mjs";

const NOTE_CHARS_MAX = 200;

const { values: options } = parseArgs({
  options: {
    rows: { type: "string" },
    list: { type: "boolean", default: false },
    jobs: { type: "string", default: "6" },
    checkout: { type: "string", default: ROOT },
    "go-if-failed": { type: "boolean", default: false },
    logs: { type: "string", default: join(ROOT, ".cache/deployments/logs") },
  },
});
const rows = options.rows === undefined ? ROWS : selectRows(options.rows.split(","));
if (options.list) {
  console.log(rows.map(describeRow).join("\n"));
  process.exit();
}
if (!/^[1-9]\d*$/.test(options.jobs)) throw new Error("--jobs takes a positive integer");
if (process.getuid() !== 0) throw new Error("network namespaces and memory cgroups need root");

const keys = mkdtempSync(join(tmpdir(), "etcd-deployments-"));
process.on("exit", () => rmSync(keys, { recursive: true }));
const programs = preparePrograms(resolve(options.checkout), keys);
mkdirSync(options.logs, { recursive: true });
const logs = mkdtempSync(resolve(options.logs, "run-"));
console.log(`The logs are in ${logs}.`);

const cpu = new Cpu();
/** @type {Set<Deployment>} */
const running = new Set();
let isInterrupted = false;
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, interrupt);

const queue = [...rows];
/** @type {number[]} */
const failed = [];
await Promise.all(
  Array.from({ length: Number(options.jobs) }, async () => {
    while (queue.length > 0) await runRow(queue.shift());
  }),
);
console.log(
  `${rows.length - failed.length} of ${rows.length} rows passed in ${Math.round(process.uptime())} s.`,
);
if (failed.length > 0) {
  console.log(
    `To repeat the others: npm run suite deployments -- ${[...process.argv.slice(2), "--rows", failed].join(" ")}`,
  );
  process.exitCode = 1;
}

/** @param {import("./table.mjs").Row} row */
async function runRow(row) {
  const ours = await runOn(programs.ours, row);
  const { verdict, notes } =
    options["go-if-failed"] && isFlawless(ours)
      ? { verdict: "ok", notes: ["Go was not run"] }
      : judge(ours, await runOn(programs.oracle, row));
  if (verdict !== "ok") failed.push(row.number);
  const text = notes.map((note) => note.replace(/\s+/g, " ").slice(0, NOTE_CHARS_MAX)).join("; ");
  console.log(`${verdict.padEnd(6)} ${describeRow(row)} ${text}`.trimEnd());
}

/**
 * @param {import("./programs.mjs").Server} server @param {import("./table.mjs").Row} row
 * @returns {Promise<import("./verdict.mjs").Run>}
 */
async function runOn(server, row) {
  const directory = join(logs, `${row.number}-${server.name}`);
  mkdirSync(directory);
  const deployment = new Deployment(row, server, programs, directory);
  const script = new Script(deployment, cpu);
  const run = { steps: script.steps };
  running.add(deployment);
  await cpu.with(async () => {
    await script
      .run()
      .catch((error) => Object.assign(run, { error: error.message, details: inspect(error) }));
    // `interrupt` cleans up and exits. Until then, no other deployment may start.
    if (isInterrupted) await new Promise(() => {});
    await deployment.destroy();
  });
  running.delete(deployment);
  writeFileSync(join(directory, "steps.json"), JSON.stringify(run, undefined, 2));
  return run;
}

/** Removes the data directories and the cgroups. @returns {Promise<never>} */
async function interrupt() {
  isInterrupted = true;
  for (const { reason } of await Promise.allSettled([...running].map((each) => each.destroy())))
    if (reason !== undefined) console.error(reason);
  process.exit(1);
}
