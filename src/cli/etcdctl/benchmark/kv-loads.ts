// The workloads of `etcdctl benchmark` that measure unary calls: put, range, txn-put, txn-mixed, stm and
// lease-keepalive. Each sends many requests concurrently and records their latencies.

import { randomBytes, randomInt } from "node:crypto";
import { badArgs } from "#base";
import { type Client, type GetOptions, op } from "#client";
import type { FlagValues } from "../../flags/index.js";
import { type Bench, flood, keyOf, type Load } from "./bench.js";
import { Samples } from "./samples.js";

export const put: Load = async (bench) => {
  const { flags, clients } = bench;
  const samples = new Samples("Puts");
  const keys = bench.positive("key-space-size");
  const value = randomBytes(flags.number("val-size"));
  const numberOf = (i: number): number => (flags.bool("sequential-keys") ? i % keys : randomInt(keys));
  const stopCompacting = compactEvery(clients[0], flags);
  try {
    await flood(bench, flags.number("total"), flags.number("rate"), (client, i) => {
      const key = keyOf(flags.number("key-size"), numberOf(i));
      return samples.measure(() => client.kv.put(key, value));
    });
  } finally {
    await stopCompacting();
  }
  return [samples];
};

/** Compacts periodically during the benchmark, if --compact-interval is set. Returns the stop function. */
function compactEvery(client: Client, flags: FlagValues): () => Promise<void> {
  const intervalMs = flags.ms("compact-interval");
  if (intervalMs === 0) return async () => {};
  let running = Promise.resolve();
  let last = 0;
  const compact = async (): Promise<void> => {
    const { header } = await client.kv.get("\0", { countOnly: true });
    const revision = header.revision - flags.number("compact-index-delta");
    if (revision <= last) return; // Nothing was written since the last compaction.
    last = revision;
    await client.kv.compact(revision);
  };
  const timer = setInterval(() => {
    running = running.then(compact);
    running.catch(() => {}); // Stopping reports a failure. It must not become an unhandled rejection.
  }, intervalMs);
  return () => {
    clearInterval(timer);
    return running;
  };
}

export const range: Load = async (bench) => {
  const { args, flags } = bench;
  if (args.length === 0 || args.length > 2) throw badArgs("range takes a key, and the end of a range");
  const samples = new Samples("Ranges");
  const options = { ...readOptions(flags), rangeEnd: args[1], limit: flags.number("limit") };
  await flood(bench, flags.number("total"), flags.number("rate"), (client) =>
    samples.measure(() => client.kv.get(args[0], options)),
  );
  return [samples];
};

function readOptions(flags: FlagValues): Pick<GetOptions, "serializable"> {
  const consistency = flags.text("consistency");
  if (consistency !== "l" && consistency !== "s")
    throw badArgs(`--consistency must be l or s, not ${consistency}`);
  return { serializable: consistency === "s" };
}

export const txnPut: Load = async (bench) => {
  const { flags } = bench;
  const samples = new Samples("Transactions");
  const [keys, operations] = [bench.positive("key-space-size"), bench.positive("txn-ops")];
  if (operations > keys)
    throw badArgs("a transaction writes a key only once: --key-space-size must not be less than --txn-ops");
  const value = randomBytes(flags.number("val-size"));
  await flood(bench, flags.number("total"), flags.number("rate"), (client, i) => {
    const numbers = Array.from({ length: operations }, (_, j) => (i * operations + j) % keys);
    const success = numbers.map((number) => op.put(keyOf(flags.number("key-size"), number), value));
    return samples.measure(() => client.kv.txn({ success }));
  });
  return [samples];
};

export const txnMixed: Load = async (bench) => {
  const { flags } = bench;
  const [reads, writes] = [new Samples("Reads"), new Samples("Writes")];
  const keys = bench.positive("key-space-size");
  const value = randomBytes(flags.number("val-size"));
  const ratio = Number(flags.text("rw-ratio"));
  if (!(ratio >= 0)) throw badArgs(`--rw-ratio must be a number, not ${flags.text("rw-ratio")}`);
  const end = flags.text("end-key");
  const read = op.get("\0", {
    ...readOptions(flags),
    rangeEnd: end === "" ? "\0" : end,
    limit: flags.number("limit"),
  });
  await flood(bench, flags.number("total"), flags.number("rate"), (client, i) => {
    if (Math.random() < ratio / (1 + ratio)) return reads.measure(() => client.kv.txn({ success: [read] }));
    const write = op.put(keyOf(flags.number("key-size"), i % keys), value);
    return writes.measure(() => client.kv.txn({ success: [write] }));
  });
  return [reads, writes];
};

const LOCK = "stmlock";

export const stm: Load = async (bench) => {
  const { flags } = bench;
  const samples = new Samples("Transactions");
  const [keys, perTxn] = [bench.positive("keys"), flags.number("keys-per-txn")];
  if (perTxn < 0 || perTxn > keys)
    throw badArgs(`expected --keys-per-txn between 0 and ${keys}, got (${perTxn})`);
  const written = Math.floor((perTxn * flags.number("txn-wr-percent")) / 100);
  const value = "x".repeat(flags.number("val-size"));
  const locker = flags.text("stm-locker");
  if (locker !== "stm" && locker !== "lock-client")
    throw badArgs(`unexpected stm locker ${JSON.stringify(locker)}`);
  await flood(bench, flags.number("total"), flags.number("rate"), (client) => {
    const first = randomInt(keys);
    const names = Array.from({ length: perTxn }, (_, j) => `stm/${(first + j) % keys}`);
    const transact = (): Promise<void> =>
      client.stm(async (transaction) => {
        for (const [j, name] of names.entries()) {
          await transaction.get(name);
          if (j < written) transaction.put(name, value);
        }
      });
    return samples.measure(() => (locker === "stm" ? transact() : client.lock(LOCK, transact)));
  });
  return [samples];
};

const LEASE_SECONDS = 100;

export const leaseKeepalive: Load = async (bench: Bench) => {
  const samples = new Samples("Renewals");
  const leases = await Promise.all(bench.clients.map(({ lease }) => lease.grant(LEASE_SECONDS)));
  await flood(bench, bench.flags.number("total"), 0, ({ lease }, _, worker) =>
    samples.measure(() => lease.keepAliveOnce(leases[worker].id)),
  );
  await Promise.all(leases.map(({ id }, i) => bench.clients[i].lease.revoke(id)));
  return [samples];
};
