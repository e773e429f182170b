// The well-behaved application of the bad-day section. Like a Kubernetes API server or a Patroni node, it has
// one connection to each member. On each it writes and reads ten times a second, and keeps ten leases of five
// seconds alive. Calls start at a fixed pace, whether or not earlier ones have returned, and fail after five
// seconds.

import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../dist/client/index.js";
import { percentile } from "./report.mjs";

export const BYSTANDER_KEY = "app";
export const CALL = { timeoutMs: 5000 };
const PATIENT = { timeoutMs: 60_000 };
const CALL_EVERY_MS = 100;
const RENEW_EVERY_MS = 1600;
const LEASES_PER_MEMBER = 10;
const LEASE_TTL_SECONDS = 5;
const WARM_UP_CALLS = 200;

export class Bystander {
  /** @param {string[]} endpoints @param {object} [tls] */
  constructor(endpoints, tls) {
    this.clients = endpoints.map((endpoint) => new Client({ endpoints: [endpoint], tls }));
    this.isOver = false;
  }

  async warmUp() {
    for (const { kv } of this.clients)
      for (let i = 0; i < WARM_UP_CALLS; i++) await kv.put("warm", "up", PATIENT);
  }

  /** Runs the application while `fault` runs, and returns what it saw. */
  async during(fault) {
    const termBefore = await this.term();
    this.isOver = false;
    const leases = [];
    const renewals = [];
    for (const { lease } of this.clients) {
      for (let i = 0; i < LEASES_PER_MEMBER; i++) {
        const { id } = await lease.grant(LEASE_TTL_SECONDS);
        leases.push(id);
        renewals.push(this.paced(RENEW_EVERY_MS, () => lease.keepAliveOnce(id, CALL)));
      }
    }
    const running = { renewals, ...this.startCalls() };
    try {
      await fault();
      const left = await Promise.all(leases.map((id) => this.clients[0].lease.timeToLive(id, PATIENT)));
      this.isOver = true;
      const calls = {};
      for (const [kind, latencies] of Object.entries(running))
        calls[kind] = summary(await Promise.all(latencies));
      const leasesLost = left.filter(({ ttl }) => ttl < 0).length;
      return { calls, leasesLost, elections: (await this.term()) - termBefore };
    } finally {
      this.isOver = true;
    }
  }

  /** Starts each kind of call at each member. */
  startCalls() {
    const { clients } = this;
    return {
      writes: clients.map(({ kv }) => this.paced(CALL_EVERY_MS, () => kv.put(BYSTANDER_KEY, "x", CALL))),
      reads: clients.map(({ kv }) => this.paced(CALL_EVERY_MS, () => kv.get(BYSTANDER_KEY, CALL))),
    };
  }

  close() {
    for (const client of this.clients) client.close();
  }

  async term() {
    return Number((await this.clients[0].maintenance.status(PATIENT)).raftTerm);
  }

  /**
   * Returns the latency of each call in ms, and Infinity for one that failed.
   * @param call returns the promise of one call, or those of a burst
   */
  async paced(everyMs, call) {
    const calls = [];
    for (; !this.isOver; await sleep(everyMs)) {
      const began = performance.now();
      const latencyOf = (one) =>
        one.then(
          () => performance.now() - began,
          () => Number.POSITIVE_INFINITY,
        );
      calls.push(...[call()].flat().map(latencyOf));
    }
    return Promise.all(calls);
  }
}

function summary(latencies) {
  const sorted = latencies.flat().sort((a, b) => a - b);
  return {
    p50: percentile(sorted, 0.5),
    p99: percentile(sorted, 0.99),
    failed: sorted.filter((ms) => !Number.isFinite(ms)).length,
    calls: sorted.length,
  };
}
