// The soak's paced loads. Each function here is one round of a load, and asserts what its responses promise.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { compare, op } from "../../../dist/client/index.js";
import { lockpb } from "../../../dist/proto/generated.js";
import { watchBriefly } from "./watches.mjs";

/** @typedef {import("../../../dist/client/index.js").Client} Client */
/** @typedef {import("./cluster.mjs").Cluster} Cluster */

const WRITES_PER_SECOND = 30;
/**
 * On each steady member. At 100 bytes each, a run of 10 minutes grows by over twice the judge's tolerance.
 */
const WATCHES_PER_SECOND = 120;
const EXPIRY_MS_MAX = 300_000;
const COUNTER = "/app/locks/counter";

/**
 * Runs until the journal is over.
 * @param {Cluster} cluster
 * @param {import("./writer.mjs").Writer} writer
 * @param {import("./journal.mjs").Journal} journal
 * @returns {Promise<void>}
 */
export async function runLoads(cluster, writer, journal) {
  const client = cluster.connect("tenant");
  const several = (count, load, intervalMs, round) =>
    Array.from({ length: count }, () => journal.repeat(load, intervalMs, round));
  await Promise.all([
    ...several(WRITES_PER_SECOND, "writes", 1000, () => writer.write()),
    ...several(2, "revoked leases", 2000, () => revokeLease(client)),
    ...several(3, "expired leases", 1000, () => abandonLease(client)),
    ...several(3, "locks", 3000, () => holdLock(client)),
    journal.repeat("quota rejections", 2000, () => exceedQuota(cluster.root)),
    ...cluster.members.map((member) =>
      journal.repeat(`logins at ${member.name}`, 3000, () => visit(cluster, member)),
    ),
    ...cluster.steady.map((member) => {
      const watching = cluster.connect("tenant", [member]);
      return journal.repeat(`watch rounds at ${member.name}`, 1000, () =>
        watchBriefly(watching, `/app/watches/${member.name}`, WATCHES_PER_SECOND),
      );
    }),
  ]);
}

/**
 * Connects, logs in, and disconnects with open watches.
 * @param {Cluster} cluster
 * @param {import("./cluster.mjs").Member} member
 */
async function visit(cluster, member) {
  const client = cluster.connect("tenant", [member]);
  try {
    await client.logIn();
    assert(await isRejected(client.kv.get("/secret"), "permission denied"), "RBAC is not enforced");
    await watchBriefly(client, `/app/visits/${member.name}`, 5, () => client.close());
  } finally {
    client.close();
  }
}

/** Each key has a new prefix with a quota of its own. @param {Client} client @param {number} ttl */
async function putWithLease(client, ttl) {
  const key = `/app/${randomUUID()}/leased`;
  const { id } = await client.lease.grant(ttl);
  await client.kv.put(key, "", { lease: id });
  const promisedUntilMs = performance.now() + ttl * 1000;
  await client.lease.keepAliveOnce(id);
  return { id, key, promisedUntilMs };
}

/** @param {Client} client */
async function revokeLease(client) {
  const { id, key } = await putWithLease(client, 10);
  await client.lease.revoke(id);
  assert.equal((await client.kv.get(key)).count, 0, `${key} has outlived its lease`);
}

/** @param {Client} client */
async function abandonLease(client) {
  const { key, promisedUntilMs } = await putWithLease(client, 3);
  // The first read comes just before the promised end.
  await sleep(Math.max(0, promisedUntilMs - 100 - performance.now()));
  while ((await client.kv.get(key)).count > 0) {
    assert(performance.now() < promisedUntilMs + EXPIRY_MS_MAX, `the lease of ${key} does not expire`);
    await sleep(1300);
  }
  assert(performance.now() >= promisedUntilMs, `the lease of ${key} has expired early`);
}

/**
 * Reads a key under a lock, and writes it if the lock is still held. No other holder may have written between.
 * @param {Client} client @returns {Promise<boolean>} false if the lease has expired meanwhile
 */
async function holdLock(client) {
  const { id } = await client.lease.grant(5);
  try {
    const { key } = await client.call(lockpb.Lock.method.lock, {
      name: Buffer.from("/app/locks/lock"),
      lease: id,
    });
    const { kvs } = await client.kv.get(COUNTER);
    await sleep(20);
    const { succeeded, responses } = await client.kv.txn({
      compare: [compare.modRevision(key, ">", 0)],
      success: [op.put(COUNTER, "", { prevKv: true })],
    });
    if (succeeded) assert.equal(responses[0].prevKv?.version, kvs[0]?.version, "a lock had two holders");
    await client.call(lockpb.Lock.method.unlock, { key });
    return succeeded;
  } finally {
    await client.lease.revoke(id);
  }
}

/** @param {Client} root */
async function exceedQuota(root) {
  assert(
    await isRejected(root.kv.put("/full/key", Buffer.alloc(10_000)), "prefix quota exceeded"),
    "a quota is not enforced",
  );
}

/**
 * Rethrows any other error.
 * @param {Promise<unknown>} call
 * @param {string} message
 * @returns {Promise<boolean>}
 */
async function isRejected(call, message) {
  try {
    await call;
    return false;
  } catch (error) {
    if (!error.message.includes(message)) throw error;
    return true;
  }
}
