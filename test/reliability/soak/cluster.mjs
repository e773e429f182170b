// Runs the soak's three members with the files that `etcdutl setup` writes. It replaces their paths and
// addresses, because the members share one machine, and uses a cgroup in place of systemd's MemoryMax.

import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "../../../dist/client/index.js";
import { environmentFile } from "../../../dist/system/systemd.js";
import { EtcdProcess, eventually, freePort } from "../../support/harness.mjs";
import { MemoryCgroup } from "../memory/cgroup.mjs";
import { createAgedMember } from "./aged.mjs";
import { runTool } from "./tool.mjs";

/** @typedef {{ retentionSeconds: number, memoryBytes: number, plantsLeak: boolean }} Options */

const MACHINES = ["m1=127.0.0.1", "m2=127.0.0.2,127.0.0.1", "m3=127.0.0.3,127.0.0.1"];
const BACKUPS = "/mnt/backups/etcd";
const ADDRESS = /127\.0\.0\.\d:\d+/g;
const CALL_TIMEOUT_MS = 20_000;
const TENANT = { username: "app", password: "soak" };

/** @param {Options} options @returns {string[]} the settings that differ from those of `etcdutl setup` */
function extraSettings({ retentionSeconds }) {
  return [
    "ETCD_PREFIX_QUOTAS=/app/*/=100MB,/full/=8KB",
    "ETCD_AUDIT_LOG=/var/log/etcd/audit.log",
    "ETCD_ENABLE_LOG_ROTATION=true",
    // At the default cost, the logins would take most of the CPU time.
    "ETCD_BCRYPT_COST=4",
    // Whatever a member retains must reach its full size in the first half of the run.
    `ETCD_AUTO_COMPACTION_RETENTION=${retentionSeconds}s`,
    `ETCD_BACKUP_INTERVAL=${2 * retentionSeconds}s`,
    "ETCD_BACKUP_KEEP=2",
    "ETCD_AUTH_TOKEN_TTL=30",
    "ETCD_SNAPSHOT_COUNT=500",
    "ETCD_SNAPSHOT_CATCHUP_ENTRIES=200",
    "ETCD_MAX_WALS=2",
    'ETCD_LOG_ROTATION_CONFIG_JSON={"maxsize":1,"maxbackups":1}',
  ];
}

export class Member {
  /** @param {string} directory @param {Record<string, string>} env @param {number} memoryBytes */
  constructor(directory, env, memoryBytes) {
    this.directory = directory;
    this.env = env;
    this.name = env.ETCD_NAME;
    this.endpoint = env.ETCD_ADVERTISE_CLIENT_URLS;
    this.cgroup = memoryBytes > 0 ? new MemoryCgroup(memoryBytes, `soak-${this.name}`) : undefined;
    /** It is undefined while the member is meant to be down. */
    this.process = undefined;
  }

  start() {
    const command = [
      ...(this.cgroup?.enter ?? []),
      process.execPath,
      join(import.meta.dirname, "probed-etcd.mjs"),
    ];
    const logFile = join(this.directory, "etcd.log");
    this.process = new EtcdProcess([], { command, isOwn: true, env: this.env, logFile });
  }

  /**
   * @param {NodeJS.Signals} signal
   * @returns {Promise<import("../../support/etcd-process.js").End | undefined>}
   */
  async stop(signal) {
    const running = this.process;
    this.process = undefined;
    return running?.stop(signal);
  }
}

export class Cluster {
  /** @type {Member[]} */
  members = [];

  /** @param {string} directory */
  constructor(directory) {
    this.directory = directory;
    this.backups = join(directory, "backups");
    this.admin = join(directory, "setup/admin");
  }

  /** @returns {Member[]} the members that never restart */
  get steady() {
    return this.members.slice(0, -1);
  }

  /** @param {Options} options */
  async start(options) {
    mkdirSync(this.backups);
    const settings = extraSettings(options).map((setting) => `--env=${setting}`);
    await runTool("etcdutl", [
      "setup",
      ...MACHINES,
      `--backups=${BACKUPS}`,
      `--dir=${this.directory}/setup`,
      ...settings,
    ]);
    // No user has this name, so only a login gives the certificate's holder any permission.
    await runTool("etcdctl", ["certificates", `--dir=${this.admin}`, "client", "guest"]);
    const ports = new Map();
    for (const machine of MACHINES) await this.#install(machine.split("=")[0], ports, options);
    for (const member of this.members) member.start();
    this.root = this.connect("root");
    for (const member of this.members) await this.untilServing(member);
    await this.#enableAuth();
  }

  /** @param {"root" | "tenant"} user @param {Member[]} members @returns {Client} */
  connect(user, members = this.members) {
    const name = user === "root" ? user : "guest";
    const [ca, cert, key] = ["ca.pem", `${name}.pem`, `${name}.key`].map((file) =>
      readFileSync(join(this.admin, file)),
    );
    const endpoints = members.map(({ endpoint }) => endpoint);
    const login = user === "root" ? {} : TENANT;
    return new Client({ endpoints, tls: { ca, cert, key }, callTimeoutMs: CALL_TIMEOUT_MS, ...login });
  }

  /** @param {Member} member */
  async untilServing({ name, endpoint }) {
    await eventually(`${name} serves`, () => this.root.kv.get("/", { endpoint }));
  }

  /**
   * @returns {Promise<import("../../../dist/client/index.js").StatusResponse[]>} in the order of `members`
   */
  statuses() {
    const statusOf = ({ endpoint }) => this.root.maintenance.status({ endpoint });
    return eventually("all members respond", () => Promise.all(this.members.map(statusOf)));
  }

  async destroy() {
    await Promise.all(this.members.map((member) => member.stop("SIGKILL")));
    for (const { cgroup } of this.members) await cgroup?.remove();
  }

  /**
   * @param {string} name
   * @param {Map<string, number>} ports by configured address
   * @param {Options} options
   */
  async #install(name, ports, { memoryBytes, plantsLeak }) {
    const [files, directory] = [join(this.directory, "setup", name), join(this.directory, name)];
    mkdirSync(join(directory, "audit"), { recursive: true });
    const text = readFileSync(join(files, "etcd.env"), "utf8");
    for (const address of text.match(ADDRESS)) if (!ports.has(address)) ports.set(address, await freePort());
    const env = {
      ...environmentFile(
        text.replace(ADDRESS, (address) => `127.0.0.1:${ports.get(address)}`).replaceAll("/etc/etcd", files),
      ),
      ETCD_DATA_DIR: join(directory, "data"),
      ETCD_AUDIT_LOG: join(directory, "audit/audit.log"),
      ETCD_BACKUP_DIR: this.backups,
      SOAK_PROBE_PORT: String(await freePort()),
      SOAK_PLANT_LEAK: String(plantsLeak),
    };
    await createAgedMember(env);
    this.members.push(new Member(directory, env, memoryBytes));
  }

  async #enableAuth() {
    const { auth } = this.root;
    this.rootPassword = readFileSync(join(this.admin, "root-password"), "utf8").trim();
    const steps = [
      () => auth.addUser("root", this.rootPassword),
      () => auth.grantRole("root", "root"),
      () => auth.addUser(TENANT.username, TENANT.password),
      () => auth.addRole("app"),
      () => auth.grantPermission("app", "readwrite", "/app/", { prefix: true }),
      () => auth.grantRole(TENANT.username, "app"),
      () => auth.enable(),
    ];
    // An attempt that has timed out may have taken effect.
    const unlessDone = (error) => {
      if (!error.message.includes("already exists")) throw error;
    };
    for (const step of steps) await eventually("RBAC is set up", () => step().catch(unlessDone));
  }
}
