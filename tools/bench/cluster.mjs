// The benchmark's cluster section runs the loads of load.mjs against clusters of three members on this
// machine. The connections are spread over the members, as by a load-balancing client. A single client talks
// to the leader.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bodyFile, h2load } from "./load.mjs";
import { PUT, putRequest, RANGE, rangeRequest } from "./messages.mjs";
import { CLUSTER_TARGETS, NO_WORSE } from "./targets.mjs";

/**
 * Name, method, connections per member, streams per connection, requests. A single connection goes to the
 * leader.
 */
const LOADS = [
  ["put 1", PUT, 1, 1, 2000],
  ["put 100", PUT, 3, 11, 30_000],
  ["put 1000", PUT, 33, 10, 60_000],
  ["range 100", RANGE, 3, 11, 30_000],
  ["range 1000", RANGE, 33, 10, 60_000],
];

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureCluster(pair, report, { rounds, valueBytes, loadShare }) {
  report.begin("Cluster: three members on one machine");
  const directory = mkdtempSync(join(tmpdir(), "bench-cluster-"));
  const key = Buffer.from("side0001");
  const bodies = {
    [PUT]: bodyFile(join(directory, "put"), putRequest(key, Buffer.alloc(valueBytes, "v"))),
    [RANGE]: bodyFile(join(directory, "range"), rangeRequest(key)),
  };
  try {
    for (const [name, method, connections, streams, full] of LOADS) {
      const requests = Math.ceil(full * loadShare);
      const results = [];
      // The first round only warms up the JIT compiler.
      for (let round = 0; round <= rounds; round++) {
        const result = await pair.each((members) =>
          spread(members, method, connections, streams, requests, bodies[method], directory),
        );
        if (round > 0) results.push(result);
      }
      addRows(report, name, results);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function addRows(report, name, results) {
  const row = (label, unit, better, field, target) =>
    report.addMedian({ name: `${name} in flight: ${label}`, unit, better, target }, results, field);
  row("rate", "req/s", "higher", "rate", CLUSTER_TARGETS[name]);
  row("p99", "ms", "lower", "p99", NO_WORSE);
}

/** Runs the load against the members concurrently. */
async function spread(members, method, connections, streams, requests, body, directory) {
  await members.ready();
  const targets = connections === 1 ? [await members.leader()] : members.all;
  const share = Math.ceil(requests / targets.length);
  const results = await Promise.all(
    targets.map((member) =>
      h2load(member, method, connections, streams, share, body, join(directory, `log-${member.name}`)),
    ),
  );
  return {
    rate: results.reduce((sum, { rate }) => sum + rate, 0),
    p99: Math.max(...results.map(({ p99 }) => p99)),
  };
}
