// Generates the load of a Kubernetes API server, for the benchmark's kubernetes section. Each write is a
// transaction that compares the revision last read, each resource has one watch, and lists are paginated.

import { randomBytes } from "node:crypto";
import { Client, compare, op } from "etcd-ts";

const KB = 1024;
const PAGE = 500;
const RESOURCES = ["pods", "leases", "events", "minions", "configmaps", "secrets"];
const BASE = randomBytes(2048 * KB);

/** Returns a different slice of random bytes for each `i`, without copying. */
const value = (bytes, i) => BASE.subarray((i * 64) % (BASE.length - bytes)).subarray(0, bytes);

export const POD_BYTES = 15 * KB;
/** The objects of one node, and how often each is written. They determine the write rate. */
const PODS = 30;
const WRITES = [
  { kind: "leases", each: 1, everySeconds: 10 },
  { kind: "pods", each: PODS, everySeconds: 60 },
  { kind: "minions", each: 1, everySeconds: 300 },
  { kind: "events", each: 1, everySeconds: 10 },
  { kind: "configmaps", each: 1, everySeconds: 60 },
  { kind: "secrets", each: 1 / 100, everySeconds: 60 },
];
/** The size of the i-th object of each kind, in bytes. */
const BYTES = {
  leases: () => 400,
  pods: () => POD_BYTES,
  minions: () => 10 * KB,
  events: () => 900,
  configmaps: (i) => (4 + (i % 17)) * KB,
  secrets: () => 1000 * KB,
};
/** The kinds of which each node has exactly one object. */
const OF_EACH_NODE = ["leases", "minions", "configmaps"];
const EVENT_SECONDS = 3600;

export class ApiServer {
  /** @param {import("./members.mjs").Members} members a cluster that serves TLS */
  constructor(members, ca) {
    const endpoints = members.all.map(({ host, tlsPort }) => `https://${host}:${tlsPort}`);
    this.client = new Client({ endpoints, tls: { ca } });
    /** The revision of each object, by key. */
    this.revisions = new Map();
    this.events = 0;
    this.created = 0;
  }

  async begin() {
    this.lease = await this.client.lease.grant(EVENT_SECONDS);
    this.watchers = RESOURCES.map((kind) =>
      this.client.watch.create(`/registry/${kind}/`, { prefix: true, prevKv: true }),
    );
    this.watching = this.watchers.map(async (watcher) => {
      for await (const { events } of watcher) this.events += events.length;
    });
  }

  async end() {
    for (const watcher of this.watchers) watcher.close();
    await Promise.all(this.watching);
    this.client.close();
  }

  /** Creates or updates the object, and retries if another write came first. */
  async write(key, bytes, options) {
    for (;;) {
      const { succeeded, header, responses } = await this.client.kv.txn({
        compare: [compare.modRevision(key, "=", this.revisions.get(key) ?? 0)],
        success: [op.put(key, value(bytes, this.created++), options)],
        failure: [op.get(key)],
      });
      this.revisions.set(key, succeeded ? header.revision : responses[0].kvs[0].modRevision);
      if (succeeded) return;
    }
  }

  event(i) {
    return this.write(`/registry/events/default/e${i}`, BYTES.events(), { lease: this.lease.id });
  }

  pod(node, i) {
    return this.write(`/registry/pods/ns-${node}/pod-${i}`, POD_BYTES);
  }

  /** Reads all objects of a kind in pages; returns how many there are. */
  async list(kind = "pods") {
    let count = 0;
    for (let from = `/registry/${kind}/`; ; ) {
      const { kvs, more } = await this.client.kv.get(from, { rangeEnd: `/registry/${kind}0`, limit: PAGE });
      count += kvs.length;
      if (!more) return count;
      from = Buffer.concat([kvs.at(-1).key, Buffer.of(0)]);
    }
  }

  async delete(key) {
    const { succeeded } = await this.client.kv.txn({
      compare: [compare.modRevision(key, "=", this.revisions.get(key))],
      success: [op.delete(key)],
      failure: [op.get(key)],
    });
    if (!succeeded) throw new Error(`${key} has changed`);
    this.revisions.delete(key);
  }

  /** Creates the objects of the nodes in [from, to). */
  addNodes(from, to) {
    const objects = PODS + OF_EACH_NODE.length;
    return inParallel((to - from) * objects, (i) => {
      const node = from + Math.floor(i / objects);
      const which = i % objects;
      if (which < PODS) return this.pod(node, which);
      const kind = OF_EACH_NODE[which - PODS];
      return this.write(`/registry/${kind}/node-${node}`, BYTES[kind](node));
    });
  }

  /**
   * Sends the writes of this many nodes on schedule, without waiting for responses, and lists their config
   * maps meanwhile.
   * @returns the latencies in ms, sorted
   */
  async serve(nodes, seconds) {
    const latencies = [];
    const pending = [this.list("configmaps")];
    const began = performance.now();
    // How many writes of each kind have been sent. The objects are written round robin.
    const sent = WRITES.map(() => 0);
    for (let now = began; now < began + seconds * 1000; now = performance.now()) {
      for (const [i, { kind, each, everySeconds }] of WRITES.entries()) {
        const perSecond = (nodes * each) / everySeconds;
        for (; sent[i] < ((now - began) / 1000) * perSecond; sent[i]++) {
          const due = began + (sent[i] / perSecond) * 1000;
          const key = this.keyOf(kind, sent[i], nodes);
          const options = kind === "events" ? { lease: this.lease.id } : {};
          const written = this.write(key, BYTES[kind](sent[i]), options);
          const took = written.then(() => performance.now() - due, tookForEver);
          pending.push(took.then((ms) => latencies.push(ms)));
        }
      }
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
    await Promise.all(pending);
    return latencies.sort((a, b) => a - b);
  }

  keyOf(kind, i, nodes) {
    if (kind === "events") return `/registry/events/default/s${this.created}`;
    if (kind !== "pods") return `/registry/${kind}/node-${i % nodes}`;
    return `/registry/pods/ns-${i % nodes}/pod-${Math.floor(i / nodes) % PODS}`;
  }
}

/** Returns an infinite latency for a write that failed because of overload, and rethrows other errors. */
function tookForEver(error) {
  if (!/too many requests|timed out/.test(error.message)) throw error;
  return Number.POSITIVE_INFINITY;
}

/** Calls `work(i)` for every i below `count`, `width` at a time. */
export async function inParallel(count, work, width = 32) {
  let next = 0;
  const one = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: width }, one));
}
