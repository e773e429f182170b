// The bad-day section's floods: one for each way into a member and each kind of load. Three members use TLS
// between each other and mTLS for a light client (bursts.mjs). That client first runs on the calm cluster,
// and then beside a greedy client, which floods the leader's plain port and is known by its address.

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { MemoryCgroup } from "../../test/reliability/memory/cgroup.mjs";
import { BurstingClient } from "./bursts.mjs";
import { makeCertificate } from "./certificate.mjs";
import { bodyFile } from "./load.mjs";
import { Members } from "./members.mjs";
import {
  AUTHENTICATE,
  bytesField,
  LEASE_GRANT,
  LEASE_LEASES,
  leaseGrantRequest,
  PUT,
  prefixEnd,
  putRequest,
  RANGE,
  rangeRequest,
  TXN,
  UNLOCK,
} from "./messages.mjs";
import { median } from "./report.mjs";
import { atMost, NONE } from "./targets.mjs";

const run = promisify(execFile);

/** Until V8 has optimized the members, calm calls take half as long again, which would flatter the ratios. */
const WARM_UP_MS = 6000;
/** How long the light client runs on the calm cluster, as a part of the flood's duration. */
const CALM_PART = 0.5;
/** The limits on the light client's latency, as multiples of that of the same calls on the calm cluster. */
const FACTORS_MAX = { p50: 6, p99: 12 };
/** A machine on which calm writes take longer is overloaded without a flood, and its ratios mean nothing. */
const CALM_WRITE_MS_MAX = 20;
const MEMORY_LIMIT_BYTES = 256 * 1024 * 1024;

const PREFIX = Buffer.from("big/");
const GREEDY = Buffer.from("greedy");
export const LIST = rangeRequest(PREFIX, { end: prefixEnd(PREFIX) });
export const putOf = (bytes) => putRequest(GREEDY, randomBytes(bytes));
/** Transactions that read 20 000 keys, and so take several milliseconds. */
const READING = bytesField(2, bytesField(1, LIST));
const WRITING = Buffer.concat([READING, bytesField(2, bytesField(2, putOf(10)))]);
const JSON_PUT = JSON.stringify({
  key: GREEDY.toString("base64"),
  value: randomBytes(256).toString("base64"),
});
const WRONG_LOGIN = Buffer.concat([bytesField(1, Buffer.from("root")), bytesField(2, GREEDY)]);

const manyKeys = ({ leader }) => fill(leader, 20_000, 10);
const SMALL_WRITES = { greedy: grpc(PUT, putOf(256), 200, 100) };
const LARGE_WRITES = { greedy: grpc(PUT, putOf(100_000), 50, 10) };
const MIX = {
  prepare: manyKeys,
  greedy: together(
    SMALL_WRITES.greedy,
    grpc(TXN, WRITING, 20, 5),
    script("history-flood.mjs", String(PREFIX)),
  ),
};

export const FLOODS = {
  "flood-small-writes": SMALL_WRITES,
  "flood-large-writes": LARGE_WRITES,
  "flood-lists": { prepare: ({ leader }) => fill(leader, 4000, 15_000), greedy: grpc(RANGE, LIST, 20, 5) },
  "flood-large-gets": {
    prepare: ({ leader }) => fill(leader, 1, 1_000_000),
    greedy: grpc(RANGE, bytesField(1, Buffer.from(`${PREFIX}0`)), 20, 20),
  },
  "flood-transactions": { prepare: manyKeys, greedy: grpc(TXN, WRITING, 20, 5) },
  "flood-reading-transactions": { prepare: manyKeys, greedy: grpc(TXN, READING, 20, 5) },
  "flood-lease-grants": { greedy: grpc(LEASE_GRANT, leaseGrantRequest(0, 600), 200, 100) },
  "flood-lease-lists": { prepare: grantLeases, greedy: grpc(LEASE_LEASES, Buffer.alloc(0), 20, 5) },
  "flood-history": { prepare: manyKeys, greedy: script("history-flood.mjs", `${PREFIX}19999`) },
  "flood-history-events": {
    prepare: ({ leader }) => fill(leader, 20_000, 500),
    greedy: script("history-flood.mjs", String(PREFIX)),
  },
  "flood-locks": { greedy: grpc(UNLOCK, bytesField(1, GREEDY), 50, 20) },
  "flood-logins": { prepare: enableAuth, greedy: grpc(AUTHENTICATE, WRONG_LOGIN, 20, 5) },
  "flood-json": { greedy: json("/v3/kv/put", JSON_PUT, 200) },
  "flood-mix": MIX,
  "limited-mix": { ...MIX, isLimited: true },
  "limited-small-writes": { ...SMALL_WRITES, isLimited: true },
  "limited-large-writes": { ...LARGE_WRITES, isLimited: true },
};

/**
 * Measures each flood on new clusters. The targets compare with the calm cluster, so no other server runs.
 * @param {{name: string, command: string[]}} program
 */
export async function measureFloods(program, report, names, { floodRounds, floodSeconds }, directory, ports) {
  report.begin("Floods: the latency of an API server's calls, as a multiple of that without the flood", "-");
  for (const name of names) {
    const rounds = [];
    while (rounds.length < floodRounds)
      rounds.push(await measure(FLOODS[name], program, floodSeconds, join(directory, name), ports));
    addRows(report, name, rounds);
  }
}

/** Ratios are the medians of the rounds, and losses their sums. */
function addRows(report, name, rounds) {
  const row = (label, unit, ours, more) =>
    report.add({ name: `${name}: ${label}`, unit, better: "lower", ours, ...more });
  row("calm writes, p50", "ms", median(rounds.map(({ calm }) => calm.calls.writes.p50)), {
    target: atMost(CALM_WRITE_MS_MAX, "ms"),
  });
  for (const kind of Object.keys(rounds[0].calm.calls).filter((one) => one !== "renewals")) {
    for (const [at, factor] of Object.entries(FACTORS_MAX)) {
      const raw = rounds.map(({ calm, flooded }) => [calm.calls[kind][at], flooded.calls[kind][at]]);
      const [calmMs, floodedMs] = [0, 1].map((side) => median(raw.map((ms) => ms[side])).toFixed(1));
      row(`${kind}, ${at}`, "times", median(raw.map(([calm, flooded]) => flooded / calm)), {
        target: atMost(factor, "times"),
        note: `${calmMs} ms calm, ${floodedMs} ms flooded`,
        raw,
        isShown: kind === "bursts of writes",
      });
    }
  }
  const phases = rounds.flatMap(({ calm, flooded }) => [calm, flooded]);
  const sumOf = (items, field) => items.reduce((sum, item) => sum + item[field], 0);
  const calls = phases.flatMap((phase) => Object.values(phase.calls));
  row("failed", "calls", sumOf(calls, "failed"), { target: NONE });
  row("lost", "leases", sumOf(phases, "leasesLost"), { target: NONE });
  row("elections", "terms", sumOf(phases, "elections"));
  row("greedy client", "responses per second", median(rounds.map(({ rate }) => rate)), { better: "higher" });
  if (FLOODS[name].isLimited)
    row("killed for memory", "members", sumOf(rounds, "oomKills"), { target: NONE });
}

async function measure({ prepare, greedy, isLimited = false }, { name, command }, seconds, directory, ports) {
  mkdirSync(directory, { recursive: true });
  const members = new Members(name, command);
  members.certificate = makeCertificate(directory);
  const [cert, key] = [members.certificate.cert, members.certificate.key].map((path) => readFileSync(path));
  const cgroups = [];
  members.adjust = async (member) => {
    member.httpPort = await ports.take();
    member.flags.push(`--listen-client-http-urls=http://${member.host}:${member.httpPort}`);
    member.flags.push("--client-cert-auth", `--trusted-ca-file=${members.certificate.cert}`);
    if (!isLimited) return;
    cgroups.push(new MemoryCgroup(MEMORY_LIMIT_BYTES, member.name));
    member.command = [...cgroups.at(-1).enter, ...command];
  };
  const kill = () => members.kill();
  process.prependListener("exit", kill);
  let client;
  try {
    await members.start(3, directory, ports);
    const leader = await members.leader();
    client = await BurstingClient.connect(members.all, { ca: cert, cert, key });
    await prepare?.({ leader, client: client.clients[0] });
    await client.warmUp();
    await client.during(() => sleep(WARM_UP_MS));
    const calm = await client.during(() => sleep(CALM_PART * seconds * 1000));
    let rate;
    const flooded = await client.during(async () => {
      rate = await greedy(leader, seconds, directory);
    });
    return { calm, flooded, rate, oomKills: cgroups.reduce((sum, { oomKills }) => sum + oomKills, 0) };
  } finally {
    client?.close();
    await members.stop("SIGKILL");
    process.removeListener("exit", kill);
    members.removeData();
    for (const cgroup of cgroups) await cgroup.remove();
  }
}

async function repeat(member, count, inFlight, method, messageOf) {
  const client = await member.dial();
  let next = 0;
  const caller = async () => {
    while (next < count) await client.unary(method, messageOf(next++));
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  client.close();
}

/** Writes the keys that `LIST` reads. */
export function fill(member, count, valueBytes) {
  const value = randomBytes(valueBytes);
  const messageOf = (i) => putRequest(Buffer.from(`${PREFIX}${i}`), value);
  return repeat(member, count, valueBytes > 1000 ? 16 : 500, PUT, messageOf);
}

function grantLeases({ leader }) {
  return repeat(leader, 10_000, 500, LEASE_GRANT, () => leaseGrantRequest(0, 600));
}

/** The light client is the user "bench", which is the common name in its certificate. */
async function enableAuth({ client: { auth } }) {
  for (const user of ["root", "bench"]) {
    await auth.addUser(user, "secret");
    await auth.grantRole(user, "root");
  }
  await auth.enable();
}

// These return a greedy client, which resolves to its responses per second, including errors.

function together(...clients) {
  return async (member, seconds, directory) => {
    const rates = clients.map((client) => client(member, seconds, mkdtempSync(join(directory, "client-"))));
    return (await Promise.all(rates)).reduce((sum, rate) => sum + rate);
  };
}

function grpc(method, message, connections, streams) {
  return ({ host, port }, seconds, directory) =>
    h2load(`-D ${seconds} -c ${connections} -m ${streams} -H content-type:application/grpc -H te:trailers`, [
      `--data=${bodyFile(join(directory, "body"), message)}`,
      `http://${host}:${port}${method}`,
    ]);
}

function json(path, text, connections) {
  return ({ host, httpPort }, seconds, directory) => {
    const body = join(directory, "body");
    writeFileSync(body, text);
    return h2load(`--h1 -D ${seconds} -c ${connections}`, [
      `--data=${body}`,
      `http://${host}:${httpPort}${path}`,
    ]);
  };
}

export function script(file, key) {
  return async ({ host, port }, seconds) => {
    const command = [join(import.meta.dirname, file), host, String(port), key, String(seconds)];
    return Number((await run(process.execPath, command)).stdout);
  };
}

async function h2load(options, rest) {
  const { stdout } = await run("h2load", [...options.split(" "), ...rest]);
  return Number(stdout.match(/([\d.]+) req\/s/)[1]);
}
