// Sets up one row of the table with one of the two servers: its members, users, proxy and drivers. With any
// kind of security, clients use TLS.

import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { eventually, newMember } from "../../../support/harness.mjs";
import { MemoryCgroup } from "../../memory/cgroup.mjs";
import { Driver } from "./driver.mjs";
import { MEMBER_ADDRESSES, Network, ROUTER } from "./network.mjs";
import { CONFIG, GRPC_PORT, PROXIES } from "./proxies.mjs";

const PASSWORD = "secret";
const READY_MS = 60_000;

/**
 * @typedef {object} Member
 * @property {string} name also that of its machine
 * @property {string} address
 * @property {import("../../../support/member.js").ProcessMember} process
 * @property {MemoryCgroup | undefined} cgroup
 */

export class Deployment {
  /** A standby is the last one. @type {Member[]} */
  members = [];
  /** @type {import("node:child_process").ChildProcess | undefined} */
  #proxy;
  #jsonPort = GRPC_PORT;
  /** @type {string[]} */
  #rootLogin = [];

  /**
   * @param {import("./table.mjs").Row} row @param {import("./programs.mjs").Server} server
   * @param {import("./programs.mjs").Programs} programs @param {string} directory receives the logs
   */
  constructor(row, server, programs, directory) {
    this.row = row;
    this.server = server;
    this.programs = programs;
    this.directory = directory;
    this.network = new Network(directory);
    this.hasTls = row.security !== "none";
    this.hasMtls = row.security === "mtls";
    this.scheme = this.hasTls ? "https" : "http";
    this.voters = MEMBER_ADDRESSES.slice(0, Number.parseInt(row.members, 10));
    this.urls = this.voters.map((address) => `${this.scheme}://${address}:2379`);
  }

  async start() {
    const { row, network, voters } = this;
    await network.create();
    if (row.distance !== "near")
      await network.delayClient(this.programs.delay, Number.parseInt(row.distance, 10));
    while (this.members.length < voters.length) await this.#addMember(voters.length, "new");
    await Promise.all(this.members.map((member) => this.startMember(member)));
    if (row.members.endsWith("standby")) await this.#addStandby();
    if (this.hasTls) await this.#enableAuth();
    if (row.path !== "direct") await this.#startProxy();
  }

  /** @param {Member} member */
  async startMember({ name, process, cgroup }) {
    const command = [...(cgroup?.enter ?? []), ...this.network.enter(name), ...this.server.etcd];
    await process.launch([], { command }).ready();
  }

  /** @param {"writer" | "watcher" | "others"} role @returns {Driver} */
  startDriver(role) {
    const { keys, drivers } = this.programs;
    const [machine, client, user] =
      role === "others" ? ["router", "go", "other"] : ["client", this.row.client, "app"];
    const proxyUrl = `${this.scheme}://${ROUTER}:${client === "json" ? this.#jsonPort : GRPC_PORT}`;
    const env = [`DRIVER_URLS=${this.#proxy === undefined ? this.urls : proxyUrl}`];
    if (this.hasTls) env.push(`DRIVER_CA=${keys}/ca.pem`);
    // The gRPC proxy has --trusted-ca-file, so it requires a certificate, although it ignores the name.
    if (this.hasMtls || (this.hasTls && this.row.path === "grpc-proxy"))
      env.push(`DRIVER_CERT=${keys}/${user}.pem`, `DRIVER_KEY=${keys}/${user}.pem.key`);
    if (this.hasTls && !this.hasMtls) env.push(`DRIVER_USER=${user}`, `DRIVER_PASSWORD=${PASSWORD}`);
    return new Driver(this.network.start(machine, role, [...env, ...drivers[client]]));
  }

  /** Runs a command as root, directly at the members. @param {string} words @returns {Promise<string>} */
  async etcdctl(words, { urls = this.urls, program = this.programs.oracle.etcdctl } = {}) {
    const { keys } = this.programs;
    const flags = [`--endpoints=${urls}`, "--dial-timeout=20s", "--command-timeout=20s", ...this.#rootLogin];
    if (this.hasTls) flags.push(`--cacert=${keys}/ca.pem`);
    if (this.hasMtls) flags.push(`--cert=${keys}/root.pem`, `--key=${keys}/root.pem.key`);
    return this.network.run("router", [...program, ...flags, ...words.split(" ")]);
  }

  /** @param {string} name @returns {Promise<number[]>} the value at each voting member */
  metric(name) {
    const read = async (address) => {
      const text = await this.network.run("router", ["curl", "-sSf", `http://${address}:2381/metrics`]);
      return Number(new RegExp(`^${name} (.+)`, "m").exec(text)[1]);
    };
    return Promise.all(this.voters.map(read));
  }

  /** The members and the proxy, if they have exited by themselves. @returns {string[]} */
  get crashed() {
    const names = this.members
      .filter(({ process, cgroup }) => process.hasEnded || cgroup?.oomKills > 0)
      .map(({ name }) => name);
    return (this.#proxy?.exitCode ?? this.#proxy?.signalCode ?? null) === null
      ? names
      : [...names, "the proxy"];
  }

  async destroy() {
    await Promise.all(this.members.map(({ process }) => process.destroy()));
    await this.network.destroy();
    for (const { name, process, cgroup } of this.members) {
      writeFileSync(join(this.directory, `${name}.log`), process.log);
      await cgroup?.remove();
    }
  }

  /** @param {number} size of the cluster @param {"new" | "existing"} state @returns {Promise<Member>} */
  async #addMember(size, state) {
    const [name, address] = [`m${this.members.length + 1}`, MEMBER_ADDRESSES[this.members.length]];
    await this.network.powerOn(name, address);
    const initialCluster = MEMBER_ADDRESSES.slice(0, size)
      .map((each, i) => `m${i + 1}=http://${each}:2380`)
      .join();
    const place = { name, clientPort: 2379, peerPort: 2380, initialCluster, state };
    const limitBytes = Number.parseInt(this.row.memory, 10) * 2 ** 20;
    const cgroup =
      this.row.memory === "unlimited"
        ? undefined
        : new MemoryCgroup(limitBytes, `${basename(this.directory)}-${name}`);
    this.members.push({
      name,
      address,
      cgroup,
      process: newMember({}, this.#flags(address), undefined, place),
    });
    return this.members.at(-1);
  }

  /** @param {string} address @returns {string[]} */
  #flags(address) {
    const { keys } = this.programs;
    const flags = [
      ...["listen", "advertise"].map((use) => `--${use}-client-urls=${this.scheme}://${address}:2379`),
      ...["listen", "initial-advertise"].map((use) => `--${use}-peer-urls=http://${address}:2380`),
      `--listen-metrics-urls=http://${address}:2381`,
      // These two only shorten the set-up: hundreds of clients log in, and a standby joins a new cluster.
      "--bcrypt-cost=4",
      "--strict-reconfig-check=false",
    ];
    if (this.hasTls) flags.push(`--cert-file=${keys}/server.pem`, `--key-file=${keys}/server.pem.key`);
    if (this.hasMtls) flags.push(`--trusted-ca-file=${keys}/ca.pem`, "--client-cert-auth");
    if (this.row.security === "jwt")
      flags.push(`--auth-token=jwt,priv-key=${keys}/server.pem.key,sign-method=ES256`);
    return flags;
  }

  async #addStandby() {
    const standby = await this.#addMember(this.voters.length + 1, "existing");
    const add = `member add ${standby.name} ${this.server.standbyFlag} --peer-urls=http://${standby.address}:2380`;
    await eventually(
      "the standby is added",
      () => this.etcdctl(add, { program: this.server.etcdctl }),
      READY_MS,
    );
    // A linearizable read makes each member apply the change before the standby asks it for the members.
    await this.etcdctl("endpoint health");
    await this.startMember(standby);
  }

  async #enableAuth() {
    await this.etcdctl("role add tenant");
    await this.etcdctl("role grant-permission tenant readwrite / --prefix");
    for (const user of ["root", "app", "other"]) {
      await this.etcdctl(`user add ${user}:${PASSWORD}`);
      await this.etcdctl(`user grant-role ${user} ${user === "root" ? "root" : "tenant"}`);
    }
    await this.etcdctl("auth enable");
    if (!this.hasMtls) this.#rootLogin = [`--user=root:${PASSWORD}`];
  }

  async #startProxy() {
    const { hasTls, hasMtls, network } = this;
    const endpoints = this.voters.map((address) => `${address}:2379`);
    const proxy = PROXIES[this.row.path]({
      endpoints,
      etcd: this.server.etcd,
      keys: this.programs.keys,
      hasTls,
      hasMtls,
    });
    if (proxy.config !== undefined) writeFileSync(join(this.directory, CONFIG), proxy.config);
    this.#jsonPort = proxy.jsonPort ?? GRPC_PORT;
    this.#proxy = network.start("router", "proxy", proxy.command);
    const isSettled = async () =>
      this.crashed.length > 0 || (await network.run("router", ["ss", "-Hltn"])).includes(`:${GRPC_PORT}`);
    await eventually("the proxy listens", isSettled, READY_MS);
    if (this.crashed.length > 0) throw new Error(`${this.crashed} exited`);
  }
}
