// The machines of one deployment. Each is a network namespace, so all deployments use the same addresses, and
// none can reach the real network.
//
//   client 10.0.1.1 --- router 10.0.0.100 --- bridge --- members 10.0.0.1 to 10.0.0.5
//
// The proxy, the other clients and the operator's commands run on the router.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

export const ROUTER = "10.0.0.100";
export const MEMBER_ADDRESSES = [1, 2, 3, 4, 5].map((n) => `10.0.0.${n}`);
const CLIENT = "10.0.1.1";
/** Jumbo frames save CPU time in the program that delays packets. */
const MTU = 9000;
const COMMAND_TIMEOUT_MS = 60_000;
/** Nothing outlives the suite, even if that is killed. */
const TIED = ["setpriv", "--pdeathsig", "KILL"];

export class Network {
  /** The process that holds each machine's namespace. @type {Map<string, number>} */
  #holders = new Map();
  /** @type {{ child: import("node:child_process").ChildProcess, closed: Promise<unknown> }[]} */
  #started = [];

  /** @param {string} directory receives the programs' logs */
  constructor(directory) {
    this.directory = directory;
  }

  async create() {
    await this.#addMachine("router");
    await this.#shell(
      "router",
      `cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 >conf/all/rp_filter; echo 0 >conf/default/rp_filter
       ip link add site address 02:00:00:00:01:00 mtu ${MTU} up type bridge
       ip address add ${ROUTER}/24 dev site`,
    );
    await this.#connect("client", CLIENT, "10.0.1.100");
    await this.#shell("router", "ip address add 10.0.1.100/24 dev client");
  }

  /** Boots a member's machine, which knows no earlier connection. @param {string} name @param {string} address */
  async powerOn(name, address) {
    await this.#connect(name, address, ROUTER);
    await this.#shell("router", `ip link set dev ${name} master site`);
  }

  /** From now on, no packet reaches or leaves the machine. @param {string} name */
  async unplug(name) {
    await this.#shell("router", `ip link delete dev ${name}`);
  }

  /** Delays the client's packets. @param {string} program is built from delay/ @param {number} ms */
  async delayClient(program, ms) {
    await firstOutput(this.start("router", "delay", [program, "far", `${ms}ms`]));
    await this.#shell(
      "router",
      // Packets for the proxy must take the detour too, so neither their socket nor the local table comes first.
      `echo 0 >/proc/sys/net/ipv4/ip_early_demux
       ip link set dev far mtu ${MTU} txqueuelen 10000 up
       ip route add default dev far table 80
       ip rule add priority 1 iif client ipproto tcp table 80
       ip rule add priority 2 table local
       ip rule delete priority 0`,
    );
  }

  /** Drops the packets from and to the client on arrival, so that no sender gets an error. @param {boolean} isOut */
  async setOutage(isOut) {
    for (const [machine, device] of Object.entries({ router: "client", client: "eth0" })) {
      const drop = `table ip outage { chain arrivals { type filter hook prerouting priority 0; iifname ${device} drop; }; }`;
      await this.run(machine, ["nft", isOut ? drop : "delete table ip outage"]);
    }
  }

  /**
   * Returns the prefix that runs a command on a machine. It clears the environment, which may name an HTTP proxy.
   * @param {string} machine @returns {string[]}
   */
  enter(machine) {
    const namespace = `--net=/proc/${this.#holders.get(machine)}/ns/net`;
    return [...TIED, "nsenter", namespace, "env", "-i", `PATH=${process.env.PATH}`, `HOME=${this.directory}`];
  }

  /** @param {string} machine @param {string[]} command @returns {Promise<string>} its output */
  async run(machine, command) {
    const [program, ...args] = [...this.enter(machine), ...command];
    try {
      return (await promisify(execFile)(program, args, { timeout: COMMAND_TIMEOUT_MS })).stdout;
    } catch (cause) {
      const reason = cause.stderr?.trim().split("\n").at(-1) || (cause.signal ?? cause.code);
      throw new Error(`${command[0]} failed: ${reason}`, { cause });
    }
  }

  /**
   * Starts a program that runs until `destroy`.
   * @param {string} machine @param {string} name of its log @param {string[]} command may begin with NAME=VALUE
   * @returns {import("node:child_process").ChildProcess}
   */
  start(machine, name, command) {
    return this.#spawn(name, [...this.enter(machine), ...command]);
  }

  async destroy() {
    for (const { child } of this.#started) child.kill("SIGKILL");
    await Promise.all(this.#started.map(({ closed }) => closed));
  }

  /** @param {string} name @param {string[]} command @returns {import("node:child_process").ChildProcess} */
  #spawn(name, [program, ...args]) {
    const log = openSync(join(this.directory, `${name}.log`), "a");
    const child = spawn(program, args, { cwd: this.directory, stdio: ["pipe", "pipe", log] });
    closeSync(log);
    this.#started.push({ child, closed: once(child, "close") });
    return child;
  }

  /** @param {string} name */
  async #addMachine(name) {
    const holder = this.#spawn("network", [
      "unshare",
      "--net",
      "sh",
      "-ec",
      "ip link set lo up; echo; exec cat",
    ]);
    await firstOutput(holder);
    this.#holders.set(name, holder.pid);
  }

  /** @param {string} name @param {string} address @param {string} gateway */
  async #connect(name, address, gateway) {
    await this.#addMachine(name);
    // A machine keeps its MAC address when it reboots.
    const peer = `name eth0 address 02:00:${address.replaceAll(".", ":")} mtu ${MTU} netns ${this.#holders.get(name)}`;
    await this.#shell("router", `ip link add name ${name} mtu ${MTU} up type veth peer ${peer}`);
    await this.#shell(
      name,
      `ip address add ${address}/24 dev eth0; ip link set eth0 up; ip route add default via ${gateway}`,
    );
  }

  /** @param {string} machine @param {string} script @returns {Promise<string>} */
  #shell(machine, script) {
    return this.run(machine, ["sh", "-ec", script]);
  }
}

/** @param {import("node:child_process").ChildProcess} child @returns {Promise<void>} */
async function firstOutput(child) {
  await once(child.stdout, "readable", { signal: AbortSignal.timeout(COMMAND_TIMEOUT_MS) });
  if (child.stdout.read() === null) throw new Error(`this has exited: ${child.spawnargs.join(" ")}`);
}
