// The benchmark's clients section compares this package's client with other client libraries for Node. All of
// them call an etcd-ts member, each from its own process (client-load.mjs).

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { atLeast } from "./targets.mjs";

const PROGRAM = fileURLToPath(new URL("client-load.mjs", import.meta.url));
const OTHERS = ["etcd3", "grpc-js"];
/** Method and calls in flight. */
const LOADS = [
  ["get", 1],
  ["get", 100],
  ["put", 100],
];
/** The client's CPU time for each measurement. */
const MEASURE_MS = 8000;
const run = promisify(execFile);

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureClients(pair, report, { rounds, loadShare }) {
  report.begin("Clients");
  const { port } = new URL(pair.ours.origin);
  const measure = async (library, method, inFlight) => {
    const args = [PROGRAM, library, `127.0.0.1:${port}`, method, inFlight, MEASURE_MS * loadShare];
    return JSON.parse((await run(process.execPath, args.map(String))).stdout);
  };
  for (const [method, inFlight] of LOADS) {
    const results = [];
    for (let round = 0; round < rounds; round++) {
      const found = [];
      for (const library of ["ours", ...OTHERS]) found.push(await measure(library, method, inFlight));
      results.push(found);
    }
    for (const [i, library] of OTHERS.entries()) {
      const pairs = results.map((found) => [found[0], found[i + 1]]);
      const name = `${method} ${inFlight} in flight, beside ${library}`;
      report.addMedian({ name: `${name}: rate`, unit: "calls/s", target: atLeast(1) }, pairs, "rate");
      report.addMedian({ name: `${name}: CPU time`, unit: "us/call", better: "lower" }, pairs, "cpu");
    }
  }
}
