// Manages the two members that the benchmark compares, and reads their CPU time and memory. Both are started
// as processes with the same flags, on free loopback ports and with their data on the same disk. The other
// member can also be given as the address of a running server, which is never stopped, frozen or restarted.

import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort, newMember, newPlaces } from "../../test/support/harness.mjs";
import { dial } from "./http2.mjs";
import { findField, RANGE, rangeRequest, STATUS } from "./messages.mjs";

const CLOCK_TICKS = Number(execFileSync("getconf", ["CLK_TCK"], { encoding: "utf8" }));
const QUOTA_BYTES = 8 * 1024 ** 3;
/** A start may have to read a database of 30 GB. */
const START_TIMEOUT_MS = 1_200_000;
const LOG_LINES_SHOWN = 15;
const PROBE = rangeRequest(Buffer.from("bench-probe"));

/**
 * Returns the command that runs a program of etcd-ts, which is either a script or a release's executable.
 * @param {string[]} nodeFlags only a script can take them
 */
export function commandOf(program, nodeFlags = []) {
  if (readFileSync(program).toString("latin1", 1, 4) !== "ELF")
    return [process.execPath, ...nodeFlags, program];
  if (nodeFlags.length > 0) throw new Error(`${program} is an executable, which takes no ${nodeFlags[0]}`);
  return [program];
}

/** User and system time of the process, all threads, in seconds; NaN without a pid. */
export function cpuSeconds(pid) {
  return pid === undefined ? Number.NaN : seconds(pid, 11);
}

/** @param {number} pid @returns {() => number} the CPU time that the busiest thread has taken since this call */
export function timeThreads(pid) {
  const read = () =>
    readdirSync(`/proc/${pid}/task`).flatMap((id) => {
      try {
        return [[id, seconds(`${pid}/task/${id}`, 11)]];
      } catch (error) {
        // The thread has ended meanwhile.
        if (error.code === "ENOENT" || error.code === "ESRCH") return [];
        throw error;
      }
    });
  const before = new Map(read());
  return () => Math.max(...read().map(([id, total]) => total - (before.get(id) ?? 0)));
}

/** Returns the CPU time of all child processes that have exited, in seconds. */
export function childrenSeconds() {
  return seconds("self", 13);
}

function seconds(pid, field) {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1).split(" ");
  return (Number(fields[field]) + Number(fields[field + 1])) / CLOCK_TICKS;
}

/** Returns the CPU time of the process's current threads in ms. This is more precise than `cpuSeconds`. */
export function threadsMs(pid) {
  const threads = readdirSync(`/proc/${pid}/task`);
  const times = threads.map((id) => readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8").split(" ")[0]);
  return times.reduce((sum, time) => sum + Number(time), 0) / 1e6;
}

/** Returns the resident memory of the process in bytes, in total and without mapped files. */
export function memory(pid) {
  if (pid === undefined) return { rss: Number.NaN, anonymous: Number.NaN };
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  const kilobytes = (name) => Number(status.match(new RegExp(`^${name}:\\s+(\\d+) kB`, "m"))[1]);
  return { rss: kilobytes("VmRSS") * 1024, anonymous: kilobytes("RssAnon") * 1024 };
}

/** Samples a process's memory periodically. `stop` returns the highest values. */
export function sampleMemory(pid, everyMs = 20) {
  const before = memory(pid);
  const most = { ...before };
  const timer = setInterval(() => {
    const now = memory(pid);
    most.rss = Math.max(most.rss, now.rss);
    most.anonymous = Math.max(most.anonymous, now.anonymous);
  }, everyMs);
  return {
    stop() {
      clearInterval(timer);
      return {
        before,
        most,
        growth: { rss: most.rss - before.rss, anonymous: most.anonymous - before.anonymous },
      };
    },
  };
}

/** Allocates free ports: any, or the first free ones starting at `from`. */
export class Ports {
  constructor(from = 0) {
    this.next = from;
  }

  async take() {
    if (this.next === 0) return freePort();
    while (!(await isFree(this.next))) this.next++;
    return this.next++;
  }

  /** Returns the places of a new cluster. @param {true} [tls] */
  places(names, tls) {
    return newPlaces(names, tls, () => this.take());
  }
}

function isFree(port) {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

export class Endpoint {
  /**
   * @param {string} name the name in the report
   * @param {string[]} command the executable and the arguments that precede the flags
   */
  constructor(name, command) {
    this.name = name;
    this.command = command;
    this.host = "127.0.0.1";
    this.port = 0;
    /** The TLS port, or 0 if only `port` is served. */
    this.tlsPort = 0;
    /** @type {number | undefined} */
    this.pid = undefined;
    this.child = undefined;
    this.profiled = command.includes("--cpu-prof");
    /** Flags besides those of the place, for every start from now on. */
    this.flags = [];
    this.logFile = "";
  }

  /** Creates the endpoint of a server that is already running. */
  static given(name, address, pid) {
    const endpoint = new Endpoint(name, []);
    const colon = address.lastIndexOf(":");
    endpoint.host = address.slice(0, colon);
    endpoint.port = Number(address.slice(colon + 1));
    endpoint.pid = pid;
    return endpoint;
  }

  /** True if the benchmark starts this member, and may therefore freeze and restart it. */
  get owned() {
    return this.command.length > 0;
  }

  /** The scheme, host and port for load generators. It uses TLS if the member serves it. */
  get origin() {
    const { host, port, tlsPort } = this;
    return tlsPort === 0 ? `http://${host}:${port}` : `https://${host}:${tlsPort}`;
  }

  /**
   * Adds a TLS port to the flags of a member that is not running, and TLS between peers. HTTP gets a separate
   * port, as etcd recommends, because its gRPC is three times slower on a shared one.
   * @param {{cert: string, key: string}} files in PEM
   */
  async addTls({ cert, key }, ports) {
    this.tlsPort = await ports.take();
    const urls = `http://${this.host}:${this.port},https://${this.host}:${this.tlsPort}`;
    const httpUrl = `https://${this.host}:${await ports.take()}`;
    this.flags.push(`--listen-client-urls=${urls}`, `--listen-client-http-urls=${httpUrl}`);
    this.flags.push(`--advertise-client-urls=http://${this.host}:${this.port}`);
    this.flags.push(`--cert-file=${cert}`, `--key-file=${key}`);
    this.flags.push(`--peer-cert-file=${cert}`, `--peer-key-file=${key}`, `--peer-trusted-ca-file=${cert}`);
  }

  /** Chooses the ports and the data directory of a new member, and starts it. */
  async create(directory, ports) {
    if (!this.owned) return;
    await this.place(directory, ports);
    await this.start();
  }

  /**
   * Like `create`, but does not start the member.
   * @param {string} name the member's name in its cluster
   */
  async place(directory, ports, name = "bench") {
    this.settle(directory, (await ports.places([name]))[0]);
  }

  /** Makes this a new member with the given place, which keeps its data and its log in `directory`. */
  settle(directory, place) {
    mkdirSync(directory, { recursive: true });
    this.logFile = join(directory, `${this.name}.log`);
    this.dataDir = join(directory, `${this.name}.etcd`);
    this.member = newMember({ logFile: this.logFile }, [], this.dataDir, place);
    this.port = place.clientPort;
    this.tlsPort = 0;
    this.peerUrl = this.member.peerUrl;
    this.flags = [`--quota-backend-bytes=${QUOTA_BYTES}`];
  }

  /** Starts the process on its data. */
  spawn() {
    const { child } = this.member.launch(this.flags, { command: this.command });
    this.child = child;
    this.pid = child.pid;
    this.mayEnd = false;
    child.once("exit", (code, signal) => {
      this.child = undefined;
      // Print the log now, because the benchmark deletes it when it fails.
      if (!this.mayEnd)
        console.error(`${this.name} has ended with ${signal ?? code}; its log ends\n${this.logEnd()}`);
    });
  }

  /** Starts the process, and resolves with the milliseconds from exec to the first successful get. */
  async start() {
    const began = performance.now();
    this.spawn();
    while (!(await this.answers())) {
      if (this.child === undefined)
        throw new Error(`${this.name} has exited; its log ends\n${this.logEnd()}`);
      if (performance.now() - began > START_TIMEOUT_MS) throw new Error(`${this.name} answers nothing`);
      await sleep(2);
    }
    return performance.now() - began;
  }

  logEnd() {
    return readFileSync(this.logFile, "utf8").trimEnd().split("\n").slice(-LOG_LINES_SHOWN).join("\n");
  }

  /** Returns true if a linearizable get succeeds. */
  async answers() {
    let client;
    try {
      client = await dial(this.host, this.port);
      await client.unary(RANGE, PROBE);
      return true;
    } catch {
      return false; // not listening, or without a leader: the caller asks again
    } finally {
      client?.close();
    }
  }

  /** Sends a signal, and suppresses the report about the process's exit. */
  signal(name) {
    this.mayEnd = true;
    this.child?.kill(name);
  }

  /** Terminates the process and waits for its exit. */
  async stop(signal = "SIGTERM") {
    this.thaw();
    this.mayEnd = true;
    await this.member?.stop(signal);
  }

  /**
   * Suspends the process until `thaw`. A profiled one keeps running, because its profile would count the
   * pause.
   */
  freeze() {
    if (!this.profiled) this.child?.kill("SIGSTOP");
  }

  thaw() {
    this.child?.kill("SIGCONT");
  }

  /** Kills the process without waiting, for when the benchmark itself exits. */
  kill() {
    this.signal("SIGKILL");
  }

  removeData() {
    if (this.dataDir !== undefined) rmSync(this.dataDir, { recursive: true, force: true });
  }

  dial(options) {
    return dial(this.host, this.port, options);
  }

  async version() {
    const client = await this.dial();
    const response = await client.unary(STATUS, Buffer.alloc(0));
    client.close();
    const field = findField(response, 2);
    return response.toString("latin1", field.start, field.end);
  }
}

/** Two endpoints: `ours` and `other`, measured in turn. An earlier release may be a third. */
export class Pair {
  constructor(ours, other, ...earlier) {
    this.ours = ours;
    this.other = other;
    this.both = [ours, other, ...earlier];
  }

  /**
   * Runs `measure` on each endpoint in turn, while the others are frozen.
   * @template T
   * @param {(endpoint: Endpoint) => Promise<T>} measure
   * @returns {Promise<[T, T]>} our result, and the other's
   */
  async each(measure) {
    const results = [];
    for (const endpoint of this.both) {
      const idle = this.both.filter((one) => one !== endpoint);
      for (const one of idle) one.freeze();
      try {
        results.push(await measure(endpoint));
      } finally {
        for (const one of idle) one.thaw();
      }
    }
    return /** @type {[T, T]} */ (results);
  }
}
