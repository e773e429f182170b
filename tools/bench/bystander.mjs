// The well-behaved application of the bad-day section. Like a Kubernetes API server or a Patroni node, it has
// one connection to each member. On each it writes and reads ten times a second, and keeps ten leases of five
// seconds alive. Calls start at a fixed pace, whether or not earlier ones have returned, and fail after five
// seconds.

import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../dist/client/index.js";
import { percentile } from "./report.mjs";

export const BYSTANDER_KEY = "app";
const CALL = { timeoutMs: 5000 };
const PATIENT = { timeoutMs: 60_000 };
const CALL_EVERY_MS = 100;
const RENEW_EVERY_MS = 1600;
const LEASES_PER_MEMBER = 10;
const LEASE_TTL_SECONDS = 5;
const WARM_UP_CALLS = 200;

export class Bystander {
  /** @param {string[]} endpoints */
  constructor(endpoints) {
    this.clients = endpoints.map((endpoint) => new Client({ endpoints: [endpoint] }));
    this.isOver = false;
  }

  async warmUp() {
    for (const { kv } of this.clients)
      for (let i = 0; i < WARM_UP_CALLS; i++) await kv.put("warm", "up", PATIENT);
  }

  /** Runs the application while `fault` runs, and returns what it saw. */
  async during(fault) {
    const { clients } = this;
    const [first] = clients;
    const termBefore = await this.term();
    const renewals = [];
    for (const { lease } of clients) {
      for (let i = 0; i < LEASES_PER_MEMBER; i++) {
        const { id } = await lease.grant(LEASE_TTL_SECONDS);
        renewals.push(this.paced(RENEW_EVERY_MS, () => lease.keepAliveOnce(id, CALL)));
      }
    }
    const writes = clients.map(({ kv }) => this.paced(CALL_EVERY_MS, () => kv.put(BYSTANDER_KEY, "x", CALL)));
    const reads = clients.map(({ kv }) => this.paced(CALL_EVERY_MS, () => kv.get(BYSTANDER_KEY, CALL)));
    try {
      await fault();
      const { leases } = await first.lease.leases(PATIENT);
      this.isOver = true;
      return {
        leasesLost: renewals.length - leases.length,
        renewals: summary(await Promise.all(renewals)),
        writes: summary(await Promise.all(writes)),
        reads: summary(await Promise.all(reads)),
        elections: (await this.term()) - termBefore,
      };
    } finally {
      this.isOver = true;
    }
  }

  close() {
    for (const client of this.clients) client.close();
  }

  async term() {
    return Number((await this.clients[0].maintenance.status(PATIENT)).raftTerm);
  }

  /** Returns the latency of each call in ms, and Infinity for one that failed. */
  async paced(everyMs, call) {
    const calls = [];
    for (; !this.isOver; await sleep(everyMs)) {
      const began = performance.now();
      calls.push(
        call().then(
          () => performance.now() - began,
          () => Number.POSITIVE_INFINITY,
        ),
      );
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
