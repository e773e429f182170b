// The benchmark's imports section measures the CPU time that loading the client costs an application at every
// start, from both npm packages, beside loading ioredis.

import { execFileSync } from "node:child_process";
import { dirname, join, resolve } from "node:path";
import { packClient } from "../../scripts/release/client-package.mjs";
import { atMostPart } from "./targets.mjs";

const ROOT = resolve(import.meta.dirname, "../..");
/** A process is short, so each round has several. */
const PROCESSES_PER_ROUND = 5;
const FORMS = {
  import: { type: "module", load: "await import" },
  require: { type: "commonjs", load: "require" },
};

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureImports(pair, report, { rounds }) {
  report.begin("Imports: beside ioredis", "ioredis");
  const work = join(dirname(pair.ours.dataDir), "client");
  await packClient(work, work, new Date());
  for (const [name, home] of Object.entries({ "etcd-ts": ROOT, "etcd-ts-client": join(work, "package") })) {
    for (const [form, how] of Object.entries(FORMS)) {
      const results = Array.from({ length: rounds * PROCESSES_PER_ROUND }, () => [
        load(name, home, how),
        load("ioredis", ROOT, how),
      ]);
      const row = { name: `${form} of ${name}`, unit: "CPU ms", better: "lower", target: atMostPart(1.5) };
      report.addMedian(row, results, "ms");
    }
  }
}

/** Loads a package in a new process. Node's own start is not counted, but its compiler threads are. */
function load(name, cwd, { type, load }) {
  const program = `const before = process.cpuUsage();
    ${load}("${name}");
    const { user, system } = process.cpuUsage(before);
    console.log((user + system) / 1000);`;
  return { ms: Number(execFileSync(process.execPath, [`--input-type=${type}`, "--eval", program], { cwd })) };
}
