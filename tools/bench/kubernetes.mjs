// The benchmark's kubernetes section. It first measures puts of several value sizes on one member. It then
// runs the load of an API server (api-server.mjs) against three members over TLS, and finds out how many
// nodes each cluster can serve.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ApiServer, inParallel } from "./api-server.mjs";
import { bytesWritten, calmDisk } from "./disk.mjs";
import { cpuSeconds, Ports } from "./endpoints.mjs";
import { putMany } from "./keys.mjs";
import { Members } from "./members.mjs";
import { putRequest } from "./messages.mjs";
import { percentile } from "./report.mjs";
import { atLeast, NO_WORSE } from "./targets.mjs";
import { makeCertificate } from "./tls.mjs";

const KB = 1024;
/** Size of the value in KB, and puts of a round. */
const SIZES = [
  [1, 15_000],
  [15, 5000],
  [100, 1000],
  [300, 400],
  [1000, 150],
];
const IN_FLIGHT = 16;
const EVENTS = 300;
/** The warm-up between the two measurements. V8 fully optimizes a function after about 3000 calls. */
const EVENTS_BETWEEN = 3000;
const PODS = 1000;
const P99_MS_MAX = 100;
const NODES_FIRST = 400;
const NODES_FACTOR = 1.25;
const SERVE_SECONDS = 10;
const TRIES = 3;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureKubernetes(pair, report, { rounds, loadShare }) {
  if (!pair.other.owned)
    throw new Error("the kubernetes section starts all members itself: leave out --other");
  report.begin("Kubernetes");
  await measureSizes(pair, report, rounds, loadShare);
  const directory = mkdtempSync(join(tmpdir(), "bench-kubernetes-"));
  try {
    const certificate = makeCertificate(directory);
    const results = [];
    for (let round = 0; round < rounds; round++) {
      console.log(`  (${await calmDisk(dirname(pair.ours.dataDir))})`);
      const result = [];
      for (const endpoint of pair.both) result.push(await onCluster(endpoint, certificate, asFirstSeen));
      results.push(result);
    }
    const nodes = await onCluster(pair.ours, certificate, (our) =>
      onCluster(pair.other, certificate, (their) => nodesOf([our, their], SERVE_SECONDS * loadShare)),
    );
    addRows(report, results, nodes);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function measureSizes(pair, report, rounds, loadShare) {
  for (const [size, full] of SIZES) {
    const value = Buffer.alloc(size * KB, "v");
    const puts = Math.ceil(full * loadShare);
    const results = [];
    // The first round only warms up the JIT compiler.
    for (let round = 0; round <= rounds; round++) {
      const result = await pair.each(async (endpoint) => {
        const [cpu, disk, began] = [
          cpuSeconds(endpoint.pid),
          bytesWritten(endpoint.dataDir),
          performance.now(),
        ];
        await putMany(endpoint, puts, (i) => putRequest(Buffer.from(`size/${size}/${i}`), value), IN_FLIGHT);
        const seconds = (performance.now() - began) / 1000;
        return {
          rate: puts / seconds,
          cpu: ((cpuSeconds(endpoint.pid) - cpu) / puts) * 1000,
          disk: (bytesWritten(endpoint.dataDir) - disk) / puts / KB,
        };
      });
      if (round > 0) results.push(result);
    }
    const name = `put of ${size} KB`;
    const target = size < 100 ? atLeast(1.5) : NO_WORSE;
    report.addMedian({ name, unit: "req/s", better: "higher", target }, results, "rate");
    const ofProcessor = { name: `${name}: CPU time`, unit: "ms/req", better: "lower", target: NO_WORSE };
    report.addMedian(ofProcessor, results, "cpu");
    // This is a mean, because the last database commit of a round falls into the next one.
    const [ours, other] = [0, 1].map(
      (side) => results.reduce((sum, round) => sum + round[side].disk, 0) / rounds,
    );
    report.add({
      name: `${name}: written to the disk`,
      unit: "KB/req",
      better: "lower",
      ours,
      other,
      target: NO_WORSE,
    });
  }
}

/** Calls `work` with an API server on a new cluster of three members. */
async function onCluster({ name, command, dataDir }, certificate, work) {
  const members = new Members(name, command);
  members.certificate = certificate;
  const killAll = () => members.kill();
  process.once("exit", killAll); // the bench may be interrupted
  try {
    await members.create(mkdtempSync(join(dirname(dataDir), "kubernetes-")), new Ports());
    const server = new ApiServer(members, readFileSync(certificate.cert));
    await server.begin();
    const result = await work(server);
    await server.end();
    await members.stop();
    return result;
  } finally {
    killAll();
    process.removeListener("exit", killAll);
    members.removeData();
  }
}

/** Measures the same calls twice: on a new cluster, and after it has served for a few seconds. */
async function asFirstSeen(server) {
  const result = {};
  for (const when of ["new", "warm"]) {
    if (when === "warm") for (let i = 0; i < EVENTS_BETWEEN; i++) await server.event(`between-${i}`);
    const timed = async (name, work) => {
      const began = performance.now();
      await work();
      result[`${name} ${when}`] = performance.now() - began;
    };
    await timed("events", async () => {
      for (let i = 0; i < EVENTS; i++) await server.event(`${when}-${i}`);
    });
    await timed("pods", () => inParallel(PODS, (i) => server.pod(when, i)));
    await timed("list", () => server.list());
    await timed("delete", () => inParallel(PODS, (i) => server.delete(`/registry/pods/ns-${when}/pod-${i}`)));
  }
  return result;
}

/**
 * Returns how many nodes each cluster can serve within the limit on p99 write latency. The clusters take
 * turns at each size, because the speed of a virtual machine varies from minute to minute.
 */
async function nodesOf(servers, seconds) {
  const served = servers.map(() => 0);
  for (let added = 0, nodes = NODES_FIRST; served.includes(added); nodes = Math.round(nodes * NODES_FACTOR)) {
    for (const [side, server] of servers.entries()) {
      if (served[side] !== added) continue;
      await server.addNodes(added, nodes);
      const keepsUp = async () => {
        const p99 = percentile(await server.serve(nodes, seconds), 0.99);
        console.log(`  ${side === 0 ? "ours" : "other"}, ${nodes} nodes: p99 of writes ${p99.toFixed(0)} ms`);
        return p99 < P99_MS_MAX;
      };
      // Retry, because a single stall of a virtual disk is enough to spoil the p99.
      for (let i = 0; i < TRIES && served[side] < nodes; i++) if (await keepsUp()) served[side] = nodes;
    }
    added = nodes;
  }
  return served;
}

function addRows(report, results, [ours, other]) {
  const row = (name, field, target) =>
    report.addMedian({ name, unit: "ms", better: "lower", target, isShown: true }, results, field);
  // A new cluster has no targets, because V8 has not yet optimized its code.
  for (const [when, text, eventsTarget, target] of [
    ["new", "of a new cluster"],
    ["warm", "when warm", atLeast(1.3), NO_WORSE],
  ]) {
    row(`${EVENTS} events, one after another, ${text}`, `events ${when}`, eventsTarget);
    row(`${PODS} pods of 15 KB ${text}`, `pods ${when}`, target);
    row(`a list of ${PODS} pods ${text}`, `list ${when}`, target && atLeast(1.2));
    row(`their deletion ${text}`, `delete ${when}`, target);
  }
  const name = `nodes with 30 pods each, p99 of writes below ${P99_MS_MAX} ms`;
  report.add({ name, unit: "nodes", better: "higher", ours, other, target: NO_WORSE, isShown: true });
}
