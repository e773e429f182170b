// The kubernetes section: puts by the size of their value on one member, then what an API server notices of three members over TLS, and how
// many nodes it can have.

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
/** Between the two measurements: V8 compiles a function fully after some 3000 calls. */
const EVENTS_BETWEEN = 3000;
const PODS = 1000;
const P99_MS_MAX = 100;
const NODES_FIRST = 400;
const NODES_FACTOR = 1.25;
const SERVE_SECONDS = 10;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureKubernetes(pair, report, { rounds, loadShare }) {
  if (!pair.other.owned)
    throw new Error("the kubernetes section starts all members itself: leave out --other");
  report.begin("Kubernetes");
  await measureSizes(pair, report, rounds, loadShare);
  const folder = mkdtempSync(join(tmpdir(), "bench-kubernetes-"));
  try {
    const certificate = makeCertificate(folder);
    const results = [];
    for (let round = 0; round < rounds; round++) {
      const isLast = round + 1 === rounds;
      console.log(`  (${await calmDisk(dirname(pair.ours.dataDir))})`);
      const result = [];
      for (const { name, command, dataDir } of pair.both) {
        // The other cluster's nodes have written gigabytes.
        if (isLast && result.length > 0) await calmDisk(dirname(dataDir));
        const members = new Members(name, command);
        members.certificate = certificate;
        const place = join(dirname(dataDir), `kubernetes-${name}-${round}`);
        result.push(await onCluster(members, place, certificate, isLast ? SERVE_SECONDS * loadShare : 0));
      }
      results.push(result);
    }
    addRows(report, results);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function measureSizes(pair, report, rounds, loadShare) {
  for (const [size, full] of SIZES) {
    const value = Buffer.alloc(size * KB, "v");
    const puts = Math.ceil(full * loadShare);
    const results = [];
    // The first round is for the compilers.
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
    const ofProcessor = { name: `${name}: processor`, unit: "ms/req", better: "lower", target: NO_WORSE };
    report.addMedian(ofProcessor, results, "cpu");
    // A mean, as the database's last commit of a round falls into the next one.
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

/** @param serveSeconds how long each number of nodes is tried; 0 to leave that out */
async function onCluster(members, folder, certificate, serveSeconds) {
  const killAll = () => members.kill();
  process.once("exit", killAll); // the bench may be interrupted
  try {
    await members.create(folder, new Ports());
    const server = new ApiServer(members, readFileSync(certificate.cert));
    await server.begin();
    const result = await asFirstSeen(server);
    if (serveSeconds > 0) result.nodes = await nodesOf(server, serveSeconds);
    await server.end();
    await members.stop();
    return result;
  } finally {
    killAll();
    process.removeListener("exit", killAll);
    members.removeData();
  }
}

/** The same calls twice: on a cluster that has just started, and once it has served for some seconds. */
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

/** How many nodes the cluster can have until a hundredth of the writes takes longer than allowed. */
async function nodesOf(server, seconds) {
  let served = 0;
  let added = 0;
  for (let nodes = NODES_FIRST; ; nodes = Math.round(nodes * NODES_FACTOR)) {
    await server.addNodes(added, nodes);
    added = nodes;
    const keepsUp = async () => {
      const p99 = percentile(await server.serve(nodes, seconds), 0.99);
      console.log(`  ${nodes} nodes: p99 of writes ${p99.toFixed(0)} ms`);
      return p99 < P99_MS_MAX;
    };
    // A second try, since one stall of a virtual disk is a hundredth of the time.
    if (!(await keepsUp()) && !(await keepsUp())) return served;
    served = nodes;
  }
}

function addRows(report, results) {
  const row = (name, field, target) =>
    report.addMedian({ name, unit: "ms", better: "lower", target, isShown: true }, results, field);
  for (const [when, text, target] of [
    ["new", "of a new cluster", NO_WORSE],
    ["warm", "when warm", atLeast(1.3)],
  ]) {
    row(`${EVENTS} events, one after another, ${text}`, `events ${when}`, target);
    row(`${PODS} pods of 15 KB ${text}`, `pods ${when}`, NO_WORSE);
    row(`a list of ${PODS} pods ${text}`, `list ${when}`, NO_WORSE);
    row(`their deletion ${text}`, `delete ${when}`, NO_WORSE);
  }
  const last = [results.at(-1)];
  const name = `nodes with 30 pods each, p99 of writes below ${P99_MS_MAX} ms`;
  report.addMedian({ name, unit: "nodes", better: "higher", target: NO_WORSE }, last, "nodes");
}
