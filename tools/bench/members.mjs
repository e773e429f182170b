// Starts and manages a cluster for the benchmarks. Its members are processes on free loopback ports, by
// default with their data on the same disk.

import { mkdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Endpoint } from "./endpoints.mjs";
import { findField, STATUS } from "./messages.mjs";

const MEMBERS = 3;
const LEADER_MS_MAX = 30_000;

/** A cluster. It has the methods of `Endpoint` that main.mjs and `Pair` use, so it can stand in for one. */
export class Members {
  /**
   * @param {string} name the name in the report
   * @param {string[]} command the executable and the arguments that precede the flags
   */
  constructor(name, command) {
    this.name = name;
    this.command = command;
    /** @type {Endpoint[]} */
    this.all = [];
    /**
     * If set, the members also serve clients over TLS, and use TLS between peers.
     * @type {{cert: string, key: string} | undefined} PEM files
     */
    this.certificate = undefined;
    /**
     * If set, it may change each member's flags and command before the member starts.
     * @type {((member: Endpoint) => Promise<void>) | undefined}
     */
    this.adjust = undefined;
  }

  /**
   * Starts `count` members and waits until each of them responds to a linearizable get.
   * @param {(member: Endpoint) => string} directoryOf where a member keeps its data and its log
   */
  async start(count, folder, ports, directoryOf = () => folder) {
    mkdirSync(folder, { recursive: true });
    const names = Array.from({ length: count }, (_, i) => `${this.name}${i}`);
    for (const place of await ports.places(names, this.certificate && true)) {
      const endpoint = new Endpoint(place.name, this.command);
      endpoint.settle(directoryOf(endpoint), place);
      if (this.certificate !== undefined) await endpoint.addTls(this.certificate, ports);
      await this.adjust?.(endpoint);
      this.all.push(endpoint);
    }
    await Promise.all(this.all.map((endpoint) => endpoint.start()));
  }

  create(folder, ports) {
    return this.start(MEMBERS, folder, ports);
  }

  get endpoints() {
    return this.all.map(({ host, port }) => `${host}:${port}`);
  }

  /** Returns the current leader, and waits for one if necessary. */
  async leader() {
    for (const until = performance.now() + LEADER_MS_MAX; performance.now() < until; await sleep(50))
      for (const endpoint of this.all) if (await leads(endpoint)) return endpoint;
    throw new Error(`${this.name}: no leader for ${LEADER_MS_MAX} ms`);
  }

  /** Waits until every member responds. After being frozen, they may have to reconnect to each other. */
  async ready() {
    for (const endpoint of this.all) while (!(await endpoint.answers())) await sleep(20);
  }

  freeze() {
    for (const endpoint of this.all) endpoint.freeze();
  }

  thaw() {
    for (const endpoint of this.all) endpoint.thaw();
  }

  async stop(signal = "SIGTERM") {
    await Promise.all(this.all.map((endpoint) => endpoint.stop(signal)));
  }

  version() {
    return this.all[0].version();
  }

  removeData() {
    for (const endpoint of this.all) endpoint.removeData();
  }

  kill() {
    for (const endpoint of this.all) endpoint.kill();
  }
}

async function leads(endpoint) {
  try {
    const client = await endpoint.dial();
    const response = await client.unary(STATUS, Buffer.alloc(0));
    client.close();
    const header = findField(response, 1);
    const own = findField(response, 2, header.start, header.end)?.value;
    return own !== undefined && own === findField(response, 4)?.value;
  } catch {
    return false; // not up: the caller asks the others, and again
  }
}
