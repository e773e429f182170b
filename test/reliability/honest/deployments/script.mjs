// The one script that every deployment runs. It records how each step went, and verdict.mjs judges that.
//
// The client has two processes. The writer sends the bursts and holds the lease. The watcher only watches, so
// that its connection is really idle, and so that it can be suspended to make a watch lag.

import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../../support/harness.mjs";
import { EVENTS } from "./events.mjs";

/** Together they stay below 4 MiB, the largest response that most gRPC libraries accept by default. */
const SMALL = { prefix: "/small/", count: 200, bytes: 16_000 };
const LARGE = { prefix: "/large/", count: 14, bytes: 1_000_000 };
/** The rest of the large burst. A distant client with a fixed window of 64 KiB could not watch all of it in time. */
const WATCHED = { prefix: "/watched/", count: 6, bytes: 1_000_000 };
const LATER = { prefix: "/later/", count: 20, bytes: 100_000 };
const IDLE_PREFIX = "/idle/";
const STEP_MS = 50_000;
const SET_UP_MS = 120_000;
const ATTEMPT_MS = 10_000;
/** Acknowledgements and pings follow the last event of a watch. After this time, its connection is idle. */
const QUIET_MS = 2000;
/** After an event, a check that takes longer is waiting for a timer. */
const QUICK_CHECKS_MS = 1000;
/** With as many successes in a row, a client that takes the members in turn has used each twice. */
const RECOVERED_PUTS = 10;
const WATCHERS = "etcd_debugging_mvcc_watcher_total";

/** @typedef {import("./driver.mjs").Call} Call */

export class Script {
  /** @type {import("./verdict.mjs").Steps} */
  steps = {};
  /** The watches of the idle clients. @type {Call[]} */
  #idlers = [];
  /** @type {Call[]} */
  #uploaders = [];
  /** @type {number[]} */
  #idleRevisions = [];

  /** @param {import("./deployment.mjs").Deployment} deployment @param {import("./cpu.mjs").Cpu} cpu is held */
  constructor(deployment, cpu) {
    this.deployment = deployment;
    this.cpu = cpu;
    this.event = EVENTS[deployment.row.event];
  }

  /** Rejects if the script cannot continue. */
  async run() {
    await this.#setUp(deadline(SET_UP_MS)).catch((cause) => {
      throw new Error(`set-up: ${cause.message}`, { cause });
    });
    await this.#sendTraffic();
    if (this.event.onlyWaits) await this.#lendCpuDuring(() => this.#waitOutEvent());
    else await this.#passEvent();
    await this.#require("later puts", (signal) => this.#burst(LATER, signal));
    await this.#require("later list", (signal) => this.#list(LATER, signal));
  }

  /** @param {AbortSignal} signal */
  async #setUp(signal) {
    const { deployment } = this;
    await deployment.start();
    this.writer = deployment.startDriver("writer");
    this.watcher = deployment.startDriver("watcher");
    await this.watcher.call("connect", signal);
    this.idle = await openWatch(this.watcher, `watch ${IDLE_PREFIX} 0`, signal);
    const hasFoundWatch = async () => {
      this.watched = (await deployment.metric(WATCHERS)).findIndex((count) => count > 0);
      return this.watched >= 0;
    };
    await eventually("a member has the idle watch", hasFoundWatch, STEP_MS);
    this.lagging = await openWatch(this.watcher, `watch ${WATCHED.prefix} 0`, signal);
    if (deployment.row.others !== "alone") await this.#startOthers(signal);
    await this.writer.call("connect", signal);
    await this.writer.call("put /first 1", signal);
    const beganMs = performance.now();
    await this.writer.call("put /first 1", signal);
    if (performance.now() - beganMs < Number.parseInt(deployment.row.distance, 10))
      throw new Error("the client's packets are not delayed");
    this.lease = await this.writer.call(`lease /leased ${this.event.leaseSeconds}`, signal);
  }

  /** @param {AbortSignal} signal */
  async #startOthers(signal) {
    const { others } = this.deployment.row;
    const count = Number.parseInt(others, 10);
    const driver = this.deployment.startDriver("others");
    if (others.endsWith("slow")) {
      // Their speeds differ, so that the uploads do not all end at the same moment.
      this.#uploaders = await together(count, (i) =>
        driver.call(`upload /slow/${i} ${20_000 + 500 * i}`, signal),
      );
      return;
    }
    while (this.#idlers.length < count)
      this.#idlers.push(...(await together(20, () => openWatch(driver, `idle ${IDLE_PREFIX} 0`, signal))));
  }

  async #sendTraffic() {
    const small = await this.#require("small puts", (signal) => this.#burst(SMALL, signal));
    this.watcher.child.kill("SIGSTOP");
    const [large] = await this.#require("large puts", (signal) =>
      Promise.all([WATCHED, LARGE].map((values) => this.#burst(values, signal))),
    );
    this.watcher.child.kill("SIGCONT");
    await this.#require("lagging watch", (signal) =>
      expectEvents(this.lagging, large, WATCHED.bytes, signal),
    );
    await this.#require("list", (signal) => this.#list(SMALL, signal));
    const replay = this.watcher.send(`watch ${SMALL.prefix} ${small[0]}`);
    await this.#require("replaying watch", (signal) => expectEvents(replay, small, SMALL.bytes, signal));
    if (this.#uploaders.length > 0)
      this.steps["slow uploads"] = { error: this.#uploaders.find(({ error }) => error)?.error };
  }

  async #writeIdleKey() {
    const { header } = JSON.parse(await this.deployment.etcdctl(`put ${IDLE_PREFIX}key x -w json`));
    this.#idleRevisions.push(header.revision);
  }

  async #waitOutEvent() {
    await this.#checkSurvivors(await this.#disrupt());
  }

  /** Keeps the CPU until the checks only wait, because a member that starts would slow down another's bursts. */
  async #passEvent() {
    const sinceMs = await (this.event.disrupts ? this.#disrupt() : this.#writeDuringEvent());
    const checks = this.#checkSurvivors(sinceMs);
    await Promise.race([checks, sleep(QUICK_CHECKS_MS)]);
    await this.#lendCpuDuring(() => checks);
  }

  /**
   * A deployment with other clients keeps the CPU, because they upload or reconnect while the script waits.
   * @param {() => Promise<void>} wait @returns {Promise<void>}
   */
  #lendCpuDuring(wait) {
    return this.deployment.row.others === "alone" ? this.cpu.without(wait) : wait();
  }

  /** @returns {Promise<number>} when the event began */
  async #disrupt() {
    // This restarts the keepalive timers of the idle connections, however long the bursts have taken.
    await this.#writeIdleKey();
    await sleep(QUIET_MS);
    const sinceMs = performance.now();
    await this.event.run(this.deployment, this.watched);
    return sinceMs;
  }

  /** @returns {Promise<number>} when the event ended */
  async #writeDuringEvent() {
    if (this.event.run === undefined) return performance.now();
    let isOver = false;
    const write = async (signal) => {
      while (!isOver) await together(5, () => this.writer.call("put /steady 1", signal));
    };
    const event = this.event.run(this.deployment, this.watched).finally(() => {
      isOver = true;
    });
    await Promise.all([event, this.#step("puts during the event", write)]);
    return performance.now();
  }

  /**
   * TCP and the libraries double their backoff from the first failure on, so these steps are timed from there.
   * @param {number} sinceMs when the disruption began
   */
  async #checkSurvivors(sinceMs) {
    await this.#writeIdleKey();
    const expectEvent = (watch, signal) => expectEvents(watch, this.#idleRevisions, 1, signal);
    // An application can replace a watch that ends with an error, but not a silent one.
    const replaceIfEnded = (signal) =>
      expectEvent(this.idle, signal).catch((error) => {
        if (this.idle.error === undefined) throw error;
        return retry(signal, async (attempt) => {
          await this.watcher.call("connect", attempt);
          await expectEvent(this.watcher.send(`watch ${IDLE_PREFIX} ${this.#idleRevisions[0]}`), attempt);
        });
      });
    const checks = {
      "idle watch": (signal) => expectEvent(this.idle, signal),
      "idle or replaced watch": replaceIfEnded,
      recovery: (signal) => this.#recover(signal),
    };
    if (this.#idlers.length > 0)
      checks["others' watches"] = (signal) =>
        Promise.all(this.#idlers.map((watch) => expectEvent(watch, signal)));
    await Promise.all([
      this.#checkLease(),
      ...Object.entries(checks).map(([name, check]) => this.#step(name, check, sinceMs)),
    ]);
    // Some libraries never log in again, so their applications must create another client.
    if (this.steps.recovery.error !== undefined) await this.writer.call("connect", deadline(STEP_MS));
  }

  /** @param {AbortSignal} signal */
  async #recover(signal) {
    await retry(signal, async (attempt) => {
      await together(LATER.count, () => this.writer.call("put /probe 1", attempt));
      for (let i = 0; i < RECOVERED_PUTS; i++) await this.writer.call("put /probe 1", attempt);
    });
  }

  async #checkLease() {
    const { items } = this.lease;
    const renewals = items.length;
    await this.#step("lease", async (signal) => {
      await this.lease.until(() => items.length > renewals, signal);
      const hasKey = (await this.deployment.etcdctl("get /leased")) !== "";
      if (!(hasKey && Number(items.at(-1)) > 0)) throw new Error("the lease has expired");
    });
    // The client's timer decides when the next renewal comes.
    delete this.steps.lease.ms;
  }

  #checkServers() {
    const { crashed } = this.deployment;
    if (crashed.length > 0) throw new Error(`${crashed} exited`);
  }

  /** @param {typeof SMALL} values @param {AbortSignal} signal @returns {Promise<number[]>} sorted revisions */
  async #burst({ prefix, count, bytes }, signal) {
    const puts = await together(count, (i) => this.writer.call(`put ${prefix}${i} ${bytes}`, signal));
    return puts.map(({ result }) => Number(result)).sort((a, b) => a - b);
  }

  /** @param {typeof SMALL} values @param {AbortSignal} signal */
  async #list({ prefix, count, bytes }, signal) {
    const { result } = await this.writer.call(`list ${prefix}`, signal);
    if (Number(result) !== count * bytes) throw new Error(`the list has ${result} of ${count * bytes} bytes`);
  }

  /**
   * Runs a step that must succeed on both servers, whatever the client library and the event.
   * @template T
   * @param {string} name @param {(signal: AbortSignal) => Promise<T>} work @returns {Promise<T>}
   */
  async #require(name, work) {
    const result = await this.#step(name, work);
    this.#checkServers();
    if (this.steps[name].error !== undefined) throw new Error(`${name}: ${this.steps[name].error}`);
    return result;
  }

  /**
   * @template T
   * @param {string} name @param {(signal: AbortSignal) => Promise<T>} work
   * @returns {Promise<T | undefined>} undefined if the step has failed
   */
  async #step(name, work, sinceMs = performance.now()) {
    try {
      const result = await work(deadline(STEP_MS));
      this.steps[name] = { ms: Math.round(performance.now() - sinceMs) };
      return result;
    } catch (error) {
      this.steps[name] = {
        error:
          error.name === "AbortError" ? `neither done nor failed after ${STEP_MS / 1000} s` : error.message,
      };
      return undefined;
    }
  }
}

/**
 * Retries, because the Go etcd sometimes rejects a token that another member has just issued.
 * @param {import("./driver.mjs").Driver} driver @param {string} request @param {AbortSignal} signal
 * @returns {Promise<Call>}
 */
function openWatch(driver, request, signal) {
  return driver.call(request, signal).catch((error) => {
    if (!error.message.includes("invalid auth token")) throw error;
    return openWatch(driver, request, signal);
  });
}

/** @param {Call} watch @param {number[]} revisions @param {number} bytes @param {AbortSignal} signal */
async function expectEvents(watch, revisions, bytes, signal) {
  await watch.until(() => watch.items.length >= revisions.length, signal);
  const wrong = watch.items.findIndex((item, i) => item !== `${revisions[i]} ${bytes}`);
  if (wrong >= 0)
    throw new Error(`an event has revision and size ${watch.items[wrong]}, not ${revisions[wrong]} ${bytes}`);
}

/** @param {AbortSignal} signal @param {(signal: AbortSignal) => Promise<void>} attempt */
async function retry(signal, attempt) {
  for (;;) {
    try {
      return await attempt(deadline(ATTEMPT_MS));
    } catch (error) {
      if (signal.aborted) throw error;
      await sleep(250);
    }
  }
}

/** @template T @param {number} count @param {(i: number) => Promise<T>} work @returns {Promise<T[]>} */
function together(count, work) {
  return Promise.all(Array.from({ length: count }, (_, i) => work(i)));
}

/** @param {number} ms @returns {AbortSignal} */
function deadline(ms) {
  const signal = AbortSignal.timeout(ms);
  setMaxListeners(Number.POSITIVE_INFINITY, signal);
  return signal;
}
