// The benchmark's cold section measures the CPU time of a start, of `etcdctl get` and of a new member's first
// requests.

import { execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { Client, compare, op } from "../../dist/client/index.js";
import { childrenSeconds, Ports, threadsMs } from "./endpoints.mjs";
import { Members } from "./members.mjs";
import { median } from "./report.mjs";
import { atLeast, atMost, atMostPart, NO_WORSE } from "./targets.mjs";

/** The kernel counts the CPU time of child processes in steps of 10 ms. */
const RUNS = 20;
const CALLS = 10;
const LOGIN = "login in JSON";
const PASSWORD = "p";
const VALUE = "v".repeat(256);
const CPU_ROW = { unit: "ms of CPU time", better: "lower" };
const PUTS = 1500;
/** The puts that warm up the cluster between the two measurements. */
const PUTS_BETWEEN = 6000;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureCold(pair, report, sizes) {
  if (!pair.other.owned) throw new Error("the cold section starts all members itself: leave out --other");
  // With this variable, every Node process spends most of its startup time on reading certificates.
  delete process.env.NODE_EXTRA_CA_CERTS;
  report.begin("Cold");
  await measureStarts(pair, report, sizes);
  await measureCalls(pair, report, sizes);
  await measureFirstPuts(pair, report, sizes);
}

async function measureStarts(pair, report, sizes) {
  const [starts, gets, bare] = [[], [], []];
  for (let round = 0; round < sizes.rounds; round++) {
    bare.push(ofRuns(process.execPath, ["-e", "0"]));
    gets.push(pair.both.map(ofGet));
    starts.push(await pair.each(restart));
  }
  const bareMs = median(bare);
  const note = `a bare node: ${bareMs.toFixed(1)}`;
  addRow(report, { ...CPU_ROW, name: "a start, to the first get", note, isShown: true }, starts);
  const target = atMost(1.3 * bareMs, "ms");
  addRow(report, { ...CPU_ROW, name: "etcdctl get", note, target, isShown: true }, gets);
}

/** @param {number[][]} rounds each has our figure, the other's, and perhaps that of an earlier release */
function addRow(report, row, rounds) {
  const [ours, other, earlier] = rounds[0].map((_, side) => median(rounds.map((round) => round[side])));
  const notes = [row.note, earlier === undefined ? undefined : `the earlier release: ${earlier.toFixed(1)}`];
  report.add({ ...row, ours, other, note: notes.filter(Boolean).join("; "), raw: rounds });
}

async function restart(endpoint) {
  await endpoint.stop();
  await endpoint.start();
  return threadsMs(endpoint.pid);
}

/** Measures a get with the `etcdctl` that is in the same directory as the member's executable. */
function ofGet({ command, host, port }) {
  const [program, ...args] = [...command.slice(0, -1), join(dirname(command.at(-1)), "etcdctl")];
  return ofRuns(program, [...args, `--endpoints=${host}:${port}`, "get", "k"]);
}

/** Returns the mean CPU time of a command over several runs, in ms. */
function ofRuns(program, args) {
  const before = childrenSeconds();
  for (let i = 0; i < RUNS; i++) execFileSync(program, args, { stdio: ["ignore", "ignore", "inherit"] });
  return (1000 * (childrenSeconds() - before)) / RUNS;
}

/**
 * Measures the first calls of each kind on new members. The bcrypt cost is lowered, because hashing a
 * password does not depend on warm-up.
 */
async function measureCalls(pair, report, sizes) {
  const rounds = [];
  for (let round = 0; round < sizes.rounds; round++) rounds.push(await pair.each(firstCalls));
  for (const kind of rounds[0][0].keys()) {
    const costs = rounds.map((round) => round.map((side) => side.get(kind)));
    const row = (name, of, target) =>
      addRow(
        report,
        { ...CPU_ROW, name: `${kind}: ${name}`, target, isShown: target !== undefined },
        costs.map((round) => round.map(of)),
      );
    row("costliest of the first ten", (calls) => Math.max(...calls));
    row(
      "the first ten",
      (calls) => calls.reduce((sum, ms) => sum + ms, 0),
      kind === "lease" ? atMostPart(3) : undefined,
    );
  }
}

/** @returns {Promise<Map<string, number[]>>} */
async function firstCalls(endpoint) {
  await endpoint.stop();
  endpoint.removeData();
  endpoint.flags.push("--bcrypt-cost=4");
  await endpoint.start();
  const client = new Client({ endpoints: [`${endpoint.host}:${endpoint.port}`] });
  const costs = new Map();
  try {
    for (const [kind, call] of Object.entries(kindsOf(endpoint, client))) {
      if (kind === LOGIN) await enableAuth(client);
      const calls = [];
      for (let i = 0; i < CALLS; i++) {
        const before = threadsMs(endpoint.pid);
        await call(i);
        calls.push(threadsMs(endpoint.pid) - before);
      }
      costs.set(kind, calls);
    }
  } finally {
    client.close();
  }
  return costs;
}

function kindsOf({ host, port }, client) {
  const json = async (path, body) => {
    const response = await fetch(`http://${host}:${port}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    await response.arrayBuffer();
  };
  return {
    put: (i) => client.kv.put(`k${i}`, "v"),
    get: (i) => client.kv.get(`k${i}`),
    transaction: (i) =>
      client.kv.txn({
        compare: [compare.version(`k${i}`, ">", 0)],
        success: [op.put(`k${i}`, "w")],
        failure: [],
      }),
    lease: () => client.lease.grant(600),
    watch: (i) => watched(client, `w${i}`),
    "put in JSON": () => json("kv/put", { key: "aw==", value: "dg==" }),
    "get in JSON": () => json("kv/range", { key: "aw==" }),
    [LOGIN]: () => json("auth/authenticate", { name: "root", password: PASSWORD }),
  };
}

/** Creates a watch on a new stream, and waits until it reports a put. */
async function watched(client, key) {
  const watcher = client.watch.create(key, { createdNotify: true, metadata: { key } });
  for await (const { created } of watcher) {
    if (!created) break;
    await client.kv.put(key, "v");
  }
}

async function enableAuth(client) {
  await client.auth.addUser("root", PASSWORD);
  await client.auth.addRole("root");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
}

/** Measures one client's puts on a new cluster of three, and again after several thousand more. */
async function measureFirstPuts(pair, report, sizes) {
  const rounds = [];
  for (let round = 0; round < sizes.rounds; round++) {
    const clusters = pair.both.map(({ name, command }) => new Members(name, command));
    const killAll = () => {
      for (const cluster of clusters) cluster.kill();
    };
    process.once("exit", killAll); // the bench may be interrupted
    const directories = pair.both.map(({ dataDir }, i) => join(dirname(dataDir), `first-puts-${i}-${round}`));
    try {
      const rates = [];
      for (const [i, cluster] of clusters.entries()) {
        await cluster.create(directories[i], new Ports());
        rates.push(await putRates(cluster, sizes.loadShare));
        await cluster.stop();
      }
      rounds.push(rates);
    } finally {
      killAll();
      process.removeListener("exit", killAll);
    }
  }
  const row = (name, unit, field, target) =>
    addRow(
      report,
      { name, unit, target },
      rounds.map((round) => round.map((side) => side[field])),
    );
  row(`puts of a new cluster of three, the first ${PUTS * sizes.loadShare}`, "puts/s", "first", NO_WORSE);
  row("puts of one client to a warm cluster of three", "puts/s", "warm", atLeast(1.3));
  row("the first by the warm ones", "share", "share");
}

async function putRates(cluster, share) {
  const { host, port } = await cluster.leader();
  const client = new Client({ endpoints: [`${host}:${port}`] });
  const rateOf = async (fullCount) => {
    const puts = fullCount * share;
    const began = performance.now();
    for (let i = 0; i < puts; i++) await client.kv.put(`k${i}`, VALUE);
    return puts / ((performance.now() - began) / 1000);
  };
  try {
    const first = await rateOf(PUTS);
    await rateOf(PUTS_BETWEEN);
    const warm = await rateOf(PUTS);
    return { first, warm, share: first / warm };
  } finally {
    client.close();
  }
}
