// `etcd --auto-join` with real processes, mTLS and RBAC. No test calls `member add`, `remove` or `promote`.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { WireWriter } from "#base";
import { Client } from "#client";
import { ConfChange, ConfChangeType, Entry, EntryType, encodeConfChange } from "#proto";
import { NodeDisk, Wal } from "#storage";
import {
  type EtcdProcess,
  freePort,
  initialClusterOf,
  newMember,
  newPlaces,
  ownBin,
  type Place,
} from "../../support/index.js";
import { Authority, type Identity } from "../client/certificates.js";
import { useScratch } from "./scratch.js";

const THREE = [0, 1, 2];
const FIVE = [0, 1, 2, 3, 4];
const scratch = useScratch();

/** Five machines, on which members can be started with any list. */
class Machines {
  readonly processes: EtcdProcess[] = [];

  private constructor(
    private readonly places: readonly Place[],
    private readonly metricsUrls: readonly string[],
    private readonly tls: Identity & { readonly ca: string },
  ) {}

  static async create(): Promise<Machines> {
    const authority = await Authority.create();
    const tls = { ...(await authority.issue({ ips: ["127.0.0.1"] })), ca: authority.cert };
    for (const [name, pem] of Object.entries(tls)) writeFileSync(join(scratch.root, name), pem);
    const files = { ca: `${scratch.root}/ca`, cert: `${scratch.root}/cert`, key: `${scratch.root}/key` };
    const places = await newPlaces(
      FIVE.map((n) => `m${n}`),
      files,
    );
    const metricsUrls = await Promise.all(FIVE.map(async () => `http://127.0.0.1:${await freePort()}`));
    return new Machines(places, metricsUrls, tls);
  }

  dataDir(n: number): string {
    return join(scratch.root, `m${n}`);
  }

  start(n: number, list: readonly number[], ...more: string[]): EtcdProcess {
    const initialCluster = initialClusterOf(list.map((each) => this.places[each]));
    const flags = ["--auto-join", `--listen-metrics-urls=${this.metricsUrls[n]}`, "--bcrypt-cost=4"];
    const member = newMember("process", flags, this.dataDir(n), { ...this.places[n], initialCluster });
    scratch.closers.push(() => member.destroy());
    this.processes[n] = member.launch(more);
    return this.processes[n];
  }

  async restart(n: number, list: readonly number[]): Promise<void> {
    await this.processes[n].stop();
    await this.start(n, list).ready();
  }

  async wipe(n: number): Promise<void> {
    await this.processes[n].stop("SIGKILL");
    rmSync(this.dataDir(n), { recursive: true });
  }

  client(members: readonly number[], user: { username?: string; password?: string } = {}): Client {
    const endpoints = members.map((n) => `https://127.0.0.1:${this.places[n].clientPort}`);
    const client = new Client({ endpoints, tls: this.tls, ...user });
    scratch.closers.push(() => client.close());
    return client;
  }

  /** Returns the status and the body of a response of the metrics port, or the error. */
  probe(n: number, path: string): Promise<string> {
    const probing = fetch(this.metricsUrls[n] + path, { signal: AbortSignal.timeout(5000) });
    return probing.then(async (response) => `${response.status} ${await response.text()}`, String);
  }

  /** Resolves once the member has closed a new connection to its client port. */
  async closesClientConnection(n: number): Promise<void> {
    await once(connect(this.places[n].clientPort!, "127.0.0.1").resume(), "close");
  }

  /** Returns the status with which the peer port responds to a request for the report, or "rejected". */
  reportStatus(n: number, hasCertificate: boolean): Promise<number | string | undefined> {
    const options = { ...(hasCertificate ? this.tls : { ca: this.tls.ca }), agent: false };
    return new Promise((resolve) => {
      const url = `https://127.0.0.1:${this.places[n].peerPort}/members/auto-join`;
      const request = get(url, options, (response) => resolve(response.resume().statusCode));
      request.on("error", () => resolve("rejected"));
    });
  }
}

async function voters(client: Client): Promise<string> {
  const { members } = await client.cluster.list();
  const names = members.map(({ name, isLearner }) => (isLearner ? "learner" : name));
  return names.sort().join(" ");
}

async function idOf(client: Client, name: string): Promise<bigint | undefined> {
  return (await client.cluster.list()).members.find((member) => member.name === name)?.id;
}

test("members bootstrap, replace a lost and an old disk, and go from three to five and back", async () => {
  const machines = await Machines.create();
  const { processes } = machines;
  machines.start(0, THREE);
  machines.start(1, THREE);
  await expect
    .poll(() => machines.probe(0, "/readyz"))
    .toMatch(/^503 .*reachable and empty \(m2: unreachable/);
  expect(await machines.probe(0, "/livez")).toBe("200 ok\n");
  expect(await machines.reportStatus(0, true)).toBe(200);
  expect(await machines.reportStatus(0, false)).toBe("rejected");
  machines.start(2, THREE);
  await Promise.all(processes.map((member) => member.ready()));
  await expect.poll(() => machines.probe(0, "/readyz?exclude=listed")).toMatch(/^200 /);

  const { auth } = machines.client(THREE);
  await auth.addUser("root", "secret");
  await auth.grantRole("root", "root");
  await auth.enable();
  const root = { username: "root", password: "secret" };
  const client = machines.client(THREE, root);
  const acknowledged: string[] = [];
  let writes = 0;
  const writer = setInterval(() => {
    const key = `key/${writes++}`;
    // A write that fails may or may not have happened, so only the acknowledged ones are checked.
    client.kv.put(key, "value").then(() => acknowledged.push(key), String);
  }, 200);
  scratch.closers.push(() => clearInterval(writer));

  // The first member is the one that may bootstrap, so its disk is the most dangerous one to lose.
  const firstId = await idOf(client, "m0");
  await processes[0].stop();
  const oldCopy = join(scratch.root, "old-copy");
  cpSync(machines.dataDir(0), oldCopy, { recursive: true });
  await machines.wipe(0);
  await machines.start(0, THREE).ready();
  expect(await voters(client)).toBe("m0 m1 m2");
  const secondId = await idOf(client, "m0");
  expect(secondId).not.toBe(firstId);

  await machines.wipe(0);
  cpSync(oldCopy, machines.dataDir(0), { recursive: true });
  await machines.start(0, THREE).ready();
  expect([firstId, secondId, undefined]).not.toContain(await idOf(client, "m0"));
  expect(readdirSync(machines.dataDir(0))).toEqual(["member"]);
  const aside = readdirSync(join(machines.dataDir(0), "member")).filter((name) =>
    name.startsWith("outdated-"),
  );
  expect(aside).toHaveLength(1);
  expect(readdirSync(join(machines.dataDir(0), "member", aside[0]))).toEqual(
    expect.arrayContaining(["snap", "wal"]),
  );
  expect(processes[0].lines.filter(({ level }) => level === "fatal")).toEqual([]);

  // A valid peer certificate and its own list do not make a newcomer a member.
  machines.start(3, FIVE);
  // The growth cannot finish without m4, so a Service must not send clients to m3.
  await expect
    .poll(() => machines.probe(3, "/readyz?exclude=listed"))
    .toMatch(/^503 .*does not list this one yet/);
  machines.start(4, FIVE);
  for (const n of [3, 4])
    await expect.poll(() => machines.probe(n, "/readyz?exclude=listed")).toBe("200 ok\n");
  await machines.closesClientConnection(3);
  await machines.restart(2, FIVE);
  await expect
    .poll(() => machines.probe(3, "/readyz"))
    .toMatch(/^503 .*does not list this one yet \(m0; m1\)/);
  expect(await voters(client)).toBe("m0 m1 m2");
  for (const n of [1, 0]) await machines.restart(n, FIVE);
  await Promise.all(processes.map((member) => member.ready()));
  expect(await voters(client)).toBe("m0 m1 m2 m3 m4");

  // One member leaves by being stopped, the other one by getting the new list.
  await processes[4].stop();
  for (const n of [3, 2, 1]) await machines.restart(n, THREE);
  expect(await voters(client)).toBe("m0 m1 m2 m3 m4");
  await machines.restart(0, THREE);
  await expect.poll(() => voters(client).catch(String)).toBe("m0 m1 m2");
  expect(await processes[3].ended).toEqual({ code: 0, signal: null });

  clearInterval(writer);
  const expected = [...acknowledged];
  expect(expected.length).toBeGreaterThan(10);
  for (const n of THREE) {
    const { kvs } = await machines.client([n], root).kv.get("key/", { prefix: true });
    expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(expect.arrayContaining(expected));
  }
});

test("with two disks lost the members wait, and with all lost they print a command that restores the backup", async () => {
  const machines = await Machines.create();
  const { processes } = machines;
  const backups = join(scratch.root, "my backups");
  mkdirSync(backups);
  const start = (n: number): EtcdProcess =>
    machines.start(n, THREE, "--backup-dir", backups, "--backup-interval=1s");
  await Promise.all(THREE.map((n) => start(n).ready()));
  await machines.client(THREE).kv.put("key", "value");
  // A backup is named after the second in which it began.
  const writtenAt = `${new Date().toISOString().replace(/[-:]|\.\d+/g, "")}.db`;
  const isLater = (name: string): boolean => name.endsWith("Z.db") && name.split("-")[2] > writtenAt;
  await expect.poll(() => readdirSync(backups).some(isLater)).toBe(true);

  for (const n of [0, 1]) await machines.wipe(n);
  for (const n of [0, 1]) start(n);
  for (const n of [0, 1])
    await expect
      .poll(() => machines.probe(n, "/readyz"))
      .toMatch(/^503 .*it has no leader.*empty; m2: running/);
  await expect.poll(() => processes[0].stderr).toContain("`etcdutl recover` on it, or restore a backup");

  await machines.wipe(2);
  start(2);
  for (const [n, member] of processes.entries()) {
    expect((await member.ended).code).toBe(1);
    expect(existsSync(join(machines.dataDir(n), "member"))).toBe(false);
  }
  const [first, ...others] = processes.map(({ fatalLine }) => String(fatalLine["error"]));
  for (const error of others) expect(error).toContain("follow the log of m0");
  const [, command] = /`etcdutl ([^`]*--auto-bump)`/.exec(first) ?? [];
  const restore = (args: string) =>
    promisify(execFile)("sh", ["-c", `"${process.execPath}" "${ownBin()}/etcdutl" ${args}`]);
  const [, bump] = /replace --auto-bump with: (.*)/.exec((await restore(command)).stdout) ?? [];
  for (const n of [1, 2]) {
    const [, url] = new RegExp(`m${n}=([^,' ]+)`).exec(command) ?? [];
    const own = `--name m${n} --data-dir "${machines.dataDir(n)}" --initial-advertise-peer-urls ${url}`;
    await restore(`${command.replace("--auto-bump", bump)} ${own}`);
  }
  await Promise.all(THREE.map((n) => start(n).ready()));
  expect(await machines.client(THREE).namespace("").get("key")).toBe("value");
});

test("a survivor that has lost the commit of the last removal logs a remedy that works", async () => {
  const machines = await Machines.create();
  await Promise.all([0, 1].map((n) => machines.start(n, [0, 1]).ready()));
  const client = machines.client([0]);
  await client.kv.put("key", "value");
  const removal = new ConfChange(
    0n,
    ConfChangeType.RemoveNode,
    (await idOf(client, "m1"))!,
    new Uint8Array(),
  );
  await Promise.all(machines.processes.map((member) => member.stop("SIGKILL")));
  const { wal, contents } = await Wal.open(new NodeDisk(), join(machines.dataDir(0), "member/wal"));
  const { term, index } = contents.entries.at(-1)!;
  const out = new WireWriter(256);
  encodeConfChange(out, removal);
  await wal.save(undefined, [new Entry(term, index + 1, EntryType.ConfChange, out.finish())]);
  await wal.close();

  const stranded = machines.start(0, [0]);
  await expect.poll(() => stranded.stderr).toMatch(/needs the vote of m1.*etcdutl recover/);
  await stranded.stop();
  await machines.start(0, [0], "--force-new-cluster").ready();
  await machines.restart(0, [0]);
  const survivor = machines.client([0]);
  expect(await voters(survivor)).toBe("m0");
  expect((await survivor.kv.get("key")).kvs).toHaveLength(1);
});
