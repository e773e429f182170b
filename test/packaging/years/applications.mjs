// The applications that use the cluster all year: PostgreSQL under Patroni, and the clients of clients.mjs. They run
// beside the machines, at an address of their own, with certificates that the administrator hands them.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { eventually, importCompiled } from "../../support/harness.mjs";

const [{ PatroniNode }] = await importCompiled(["../ecosystem/applications/patroni/node"]);

const INITDB_MS_MAX = 600_000;

/** The administrator's commands that give each application a user, a role and a certificate. */
export const ENROLMENT = `
  . etcd-cluster/admin/etcdctl.env
  for grant in writer=/writer/ patroni=/service/; do
    name=\${grant%=*}
    etcdctl role add $name
    etcdctl role grant-permission $name --prefix readwrite \${grant#*=}
    etcdctl user add $name:secret
    etcdctl user grant-role $name $name
  done
  etcdctl certificates --dir etcd-cluster/admin client writer
  etcdctl certificates --dir etcd-cluster/admin client patroni --anonymous`;

/** The administrator's commands that hand the applications their current files. */
export const HAND_OVER = `
  cd etcd-cluster/admin
  for file in ca.pem {writer,patroni,root}.{key,pem}; do
    install -D -m 0644 $file /mnt/backups/applications/part
    mv /mnt/backups/applications/{part,$file}
  done`;

export class Applications {
  /** The revision of each key whose put was acknowledged. @type {Map<string, number>} */
  acknowledged = new Map();
  /** Where HAND_OVER puts the files. */
  directory;
  #work;
  #patroni;
  #worker;
  /** When PostgreSQL last started. A demotion restarts it. */
  #startTime = "";

  /** @param {string} work the directory of the site */
  constructor(work) {
    this.#work = work;
    this.directory = join(work, "shared/applications");
  }

  /**
   * Gives this process an address on the machines' network.
   * @returns {void}
   */
  connect() {
    execFileSync("sh", ["-ec", "ip link set lo up; ip address replace 10.0.0.100/24 dev switch"]);
  }

  /**
   * @param {readonly string[]} endpoints Patroni gets no others all year, and has to discover the later members
   * @returns {Promise<void>}
   */
  async start(endpoints) {
    this.connect();
    const [cacert, cert, key] = ["ca.pem", "patroni.pem", "patroni.key"].map((one) =>
      join(this.directory, one),
    );
    const etcd = { protocol: "https", cacert, cert, key, username: "patroni", password: "secret" };
    const hosts = endpoints.map((endpoint) => new URL(endpoint).host);
    mkdirSync(join(this.#work, "postgres"));
    this.#patroni = await PatroniNode.create(join(this.#work, "postgres"), "pg1", hosts, { etcd });
    this.#patroni.start();
    await eventually("PostgreSQL is the primary", () => this.#patroni.is("primary"), INITDB_MS_MAX);
    await this.acceptRestart();
    this.startWriter(endpoints);
  }

  /**
   * Starts the clients without Patroni.
   * @param {readonly string[]} endpoints
   * @param {{ username: string, password: string }} [login]
   * @returns {void}
   */
  startWriter(endpoints, login) {
    this.connect();
    const workerData = { directory: this.directory, endpoints, login };
    this.#worker = new Worker(join(import.meta.dirname, "clients.mjs"), { workerData });
  }

  /** @returns {string} */
  get patroniLog() {
    return this.#patroni?.log ?? "";
  }

  /**
   * Returns what the clients have seen since the last call.
   * @param {readonly string[]} endpoints those of the writer from now on
   * @param {readonly string[]} watched further ones at which to look for a second cluster
   * @returns {Promise<import("./clients.mjs").Report>}
   */
  async report(endpoints, watched = []) {
    this.#worker.postMessage({ endpoints, watched });
    const [report] = await once(this.#worker, "message");
    for (const [key, revision] of report.acknowledged) this.acknowledged.set(key, revision);
    return report;
  }

  /**
   * Waits until Patroni has reached the cluster after a point in time, and holds the leader key.
   * @param {number} time
   * @returns {Promise<void>}
   */
  async untilPatroniLeads(time) {
    await eventually("Patroni reaches the cluster, and PostgreSQL is the primary", async () => {
      const { dcs_last_seen: seconds } = await this.#patroni.status();
      return seconds * 1000 > time && (await this.#patroni.is("primary"));
    });
  }

  /** @returns {Promise<void>} */
  async expectNoDemotion() {
    const state = await this.#patroni.query("select pg_postmaster_start_time(), pg_is_in_recovery()");
    assert.equal(state, `${this.#startTime}|f`, "PostgreSQL was demoted");
  }

  /**
   * Makes later checks ignore the demotions so far.
   * @returns {Promise<void>}
   */
  async acceptRestart() {
    this.#startTime = await this.#patroni.query("select pg_postmaster_start_time()");
  }

  /** @returns {Promise<void>} */
  async stop() {
    await this.#worker?.terminate();
    await this.#patroni?.crash();
  }
}
