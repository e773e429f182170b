// The benchmark's quotas section. It compares an etcd-ts member that counts 1,000 prefixes with one that has no
// --prefix-quotas: their put rates, and their restarts with and without the saved index.

import { Endpoint, Pair } from "./endpoints.mjs";
import { putMany } from "./keys.mjs";
import { putRequest } from "./messages.mjs";
import { median } from "./report.mjs";
import { atLeast, atMostPart } from "./targets.mjs";

const PREFIXES = 1000;
/** Enough for a graceful shutdown to save the index. */
const KEYS = 210_000;
const ROUND_PUTS = 100_000;

/**
 * @param {Pair} given @param {import("./report.mjs").Report} report
 * @param {{rounds: number, valueBytes: number, loadShare: number}} sizes
 * @param {string} directory @param {import("./endpoints.mjs").Ports} ports
 * @returns {Promise<void>}
 */
export async function measureQuotas(given, report, { rounds, valueBytes, loadShare }, directory, ports) {
  report.begin(`Quotas: ${PREFIXES} prefixes`, "etcd-ts without them");
  for (const endpoint of given.both) if (endpoint.owned) await endpoint.stop();
  const pair = new Pair(new Endpoint("on", given.ours.command), new Endpoint("off", given.ours.command));
  const value = Buffer.alloc(valueBytes, "v");
  // The requests are encoded beforehand, so that the client does not limit the rate.
  const puts = Array.from({ length: KEYS * loadShare }, (_, i) =>
    putRequest(Buffer.from(`/tenants/tenant-${i % PREFIXES}/key-${i}`), value),
  );
  /** @param {object} row @param {(member: Endpoint) => Promise<number>} measure */
  const compare = async (row, measure) => {
    const results = [];
    for (let round = 0; round < rounds; round++) results.push(await pair.each(measure));
    const [ours, other] = [0, 1].map((side) => results.map((result) => result[side]));
    report.add({ ...row, ours: median(ours), other: median(other), raw: { ours, other }, isShown: true });
  };
  try {
    for (const member of pair.both) await member.place(directory, ports);
    pair.ours.flags.push("--prefix-quotas=/tenants/*/=100MB");
    for (const member of pair.both) await member.start();
    await pair.each((member) => putMany(member, puts.length, (i) => puts[i]));
    const count = ROUND_PUTS * loadShare;
    const rate = { name: "put 1000 in flight: rate", unit: "req/s", better: "higher", target: atLeast(0.9) };
    await compare(rate, async (member) => count / (await putMany(member, count, (i) => puts[i])));
    for (const signal of ["SIGTERM", "SIGKILL"]) {
      const row = { name: `restart after ${signal}`, unit: "ms", better: "lower", target: atMostPart(1.1) };
      await compare(row, (member) => member.stop(signal).then(() => member.start()));
    }
  } finally {
    for (const member of pair.both) await member.stop();
  }
}
