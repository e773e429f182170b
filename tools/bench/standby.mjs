// The benchmark's standby section. Three members take 1,000 writes a second, and a standby is 100 ms away. It
// measures what the standby costs the main site, what a takeover loses and how long it takes, and checks that
// a planned switch and the way back lose nothing. The steps are those of docs/standby.md.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Client } from "../../dist/client/index.js";
import { eventually, newMember } from "../../test/support/harness.mjs";
import { median } from "./report.mjs";
import { atLeast, atMost, NONE } from "./targets.mjs";

const ONE_WAY_MS = 50;
const PHASE_MS = 10_000;
const IN_FLIGHT_MAX = 2000;
const VALUE = Buffer.alloc(256, "v");
const ROOT = { username: "root", password: "bench" };

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureStandby(pair, report, { loadShare }, directory, ports) {
  report.begin("Standby: a round trip of 100 ms, and 1,000 writes a second", "no standby");
  for (const endpoint of pair.both) if (endpoint.owned) await endpoint.stop();
  const add = (name, unit, ours, target, other) =>
    report.add({ name, unit, better: "lower", ours, other, target, isShown: true });
  const phase = () => sleep(PHASE_MS * loadShare);
  const latency = (writes) => median(writes.map(({ ms }) => ms));
  const sites = new Sites(pair.ours.command, directory, ports);
  try {
    const main = await sites.startMain();
    const client = sites.clientOf(main);
    const lease = await client.lease.grant(3600);
    await client.kv.put("leased", "", { lease: lease.id });
    await writeDuring(client, "warm/", phase);
    const alone = await writeDuring(client, "alone/", phase);
    const standby = await sites.addStandby("s1", main[0]);
    await writeDuring(client, "warm/", phase);
    let lostAt;
    const writes = await writeDuring(client, "beside/", async () => {
      await phase();
      lostAt = performance.now();
      sites.cut();
      await Promise.all(main.map((member) => member.kill()));
      client.close();
    });
    add("put at the main site, p50", "ms", latency(writes), atLeast(0.9), latency(alone));
    const rate = (1000 * writes.length) / (PHASE_MS * loadShare);
    report.add({ name: "acknowledged writes", unit: "req/s", ours: rate });

    const began = performance.now();
    await standby.stop();
    await tool("etcdutl", "recover", `--data-dir=${standby.dataDir}`);
    await standby.start();
    const survivor = sites.clientOf([standby]);
    await survivor.kv.put("leased", "again", { lease: lease.id });
    add(
      "takeover, until a user writes with an old lease",
      "s",
      (performance.now() - began) / 1000,
      atMost(10, "s"),
    );
    const [oldest] = await missing(survivor, "beside/", writes);
    add(
      "age of the oldest lost write",
      "s",
      Math.max(0, lostAt - (oldest?.at ?? lostAt)) / 1000,
      atMost(1, "s"),
    );

    let from = standby;
    for (const [name, step] of [
      ["back", "the way back"],
      ["planned", "a planned switch"],
    ]) {
      const to = await sites.addStandby(name, from);
      const during = await writeDuring(sites.clientOf([from, to]), `${name}/`, () =>
        switchOver(from, to, phase),
      );
      add(
        `writes lost in ${step}, of ${during.length}`,
        "",
        (await missing(sites.clientOf([to]), `${name}/`, during)).length,
        NONE,
      );
      from = to;
    }
  } finally {
    await sites.close();
  }
}

async function switchOver(from, to, phase) {
  await phase();
  await etcdctl(from, "member", "promote", to.id);
  await etcdctl(from, "move-leader", to.id);
  await etcdctl(to, "member", "remove", from.id);
  await phase();
}

/** Starts one put per millisecond while `work` runs. Returns those that were acknowledged, oldest first. */
async function writeDuring(client, prefix, work) {
  const [acknowledged, pending, began] = [[], new Set(), performance.now()];
  let count = 0;
  const put = async (key) => {
    const start = performance.now();
    const [{ status }] = await Promise.allSettled([client.kv.put(key, VALUE, { timeoutMs: 10_000 })]);
    const at = performance.now();
    if (status === "fulfilled") acknowledged.push({ key, at, ms: at - start });
  };
  const timer = setInterval(() => {
    while (count < performance.now() - began && pending.size < IN_FLIGHT_MAX) {
      const putting = put(prefix + count++).then(() => pending.delete(putting));
      pending.add(putting);
    }
  }, 1);
  await work().finally(() => clearInterval(timer));
  await Promise.all(pending);
  if (acknowledged.length === 0) throw new Error(`no write below ${prefix} was acknowledged`);
  return acknowledged;
}

async function missing(client, prefix, writes) {
  const { kvs } = await client.kv.get(prefix, { prefix: true, keysOnly: true });
  const found = new Set(kvs.map(({ key }) => Buffer.from(key).toString()));
  return writes.filter(({ key }) => !found.has(key));
}

async function tool(name, ...args) {
  const program = fileURLToPath(new URL(`../../bin/${name}`, import.meta.url));
  return (await promisify(execFile)(process.execPath, [program, ...args])).stdout;
}

/** Retries, because a membership change is rejected until the members have been connected for some seconds. */
function etcdctl({ endpoint }, ...args) {
  const flags = [
    `--endpoints=${endpoint}`,
    `--user=${ROOT.username}:${ROOT.password}`,
    "--dial-timeout=20s",
    "--command-timeout=20s",
  ];
  return eventually(args.join(" "), () => tool("etcdctl", ...flags, ...args));
}

/** The members, each with a proxy in front of its peer port that delays the connections between the sites. */
class Sites {
  members = [];
  closables = [];
  distant = new Set();

  constructor(command, directory, ports) {
    Object.assign(this, { command, directory, ports });
  }

  async startMain() {
    const places = [];
    for (const name of ["m1", "m2", "m3"]) places.push(await this.place(name, false));
    const initialCluster = places.map(({ name, url }) => `${name}=${url}`).join();
    const main = await Promise.all(places.map((place) => this.start({ ...place, initialCluster })));
    await etcdctl(main[0], "user", "add", `${ROOT.username}:${ROOT.password}`);
    await etcdctl(main[0], "auth", "enable");
    return main;
  }

  async addStandby(name, voter) {
    const place = await this.place(name, true);
    const printed = await etcdctl(voter, "member", "add", name, "--standby", `--peer-urls=${place.url}`);
    const [, id, initialCluster] = /^Member (\w+).*ETCD_INITIAL_CLUSTER="(.*?)"/s.exec(printed);
    return Object.assign(await this.start({ ...place, initialCluster, state: "existing" }), { id });
  }

  start(place) {
    const member = newMember({ command: this.command }, [], `${this.directory}/standby-${place.name}`, place);
    this.members.push(member);
    return member.start();
  }

  clientOf(members) {
    const client = new Client({ endpoints: members.map(({ endpoint }) => endpoint), ...ROOT });
    this.closables.push(client);
    return client;
  }

  async place(name, isStandby) {
    const [place] = await this.ports.places([name]);
    const advertisedPeerPort = await this.ports.take();
    const proxy = createServer({ noDelay: true }, (socket) => {
      socket.on("error", () => socket.destroy());
      socket.once("data", (head) => {
        // Raft's requests name their sender, and a standby's ID begins with its mark.
        const isDistant = isStandby || /^x-server-from: 73746279/im.test(head.toString());
        const target = connect({ host: "127.0.0.1", port: place.peerPort, noDelay: true });
        target.on("error", () => target.destroy());
        if (isDistant) this.distant.add(socket).add(target);
        const later = isDistant ? (step) => setTimeout(step, ONE_WAY_MS) : (step) => step();
        later(() => target.write(head));
        for (const [from, to] of [
          [socket, target],
          [target, socket],
        ])
          from.on("data", (chunk) => later(() => to.write(chunk))).on("close", () => later(() => to.end()));
      });
    });
    this.closables.push(proxy);
    await once(proxy.listen(advertisedPeerPort, "127.0.0.1"), "listening");
    return { ...place, advertisedPeerPort, url: `http://127.0.0.1:${advertisedPeerPort}` };
  }

  /** Drops what is on its way between the sites. */
  cut() {
    for (const socket of this.distant) socket.destroy();
  }

  async close() {
    for (const one of this.closables) one.close();
    await Promise.all(this.members.map((member) => member.destroy()));
  }
}
