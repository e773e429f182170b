// Attacks with requests that cost the member far more than they cost the client.

import { messageBytes, rpcpb } from "#proto";
import type { ClientConnection } from "#rpc";
import { countAnswer } from "./counting-reader.js";
import { type Attack, outcome, type Size, summary } from "./member.js";

const MIB = 1024 * 1024;
const RANGE = "/etcdserverpb.KV/Range";
const TXN = "/etcdserverpb.KV/Txn";
const PUT = "/etcdserverpb.KV/Put";
const text = (value: string): Buffer => Buffer.from(value);
const BIG = { key: text("big/"), rangeEnd: text("big0") };
const MANY = { key: text("many/"), rangeEnd: text("many0") };

/** Everything that is large. */
export const RANGE_OF_BIG = Buffer.from(messageBytes(rpcpb.RangeRequestSchema, BIG));

/** A single key of 1 MiB. */
export const RANGE_OF_ONE = Buffer.from(messageBytes(rpcpb.RangeRequestSchema, { key: text("big/0") }));

/** Writes the keys that the attacks read. */
export async function fill(connection: ClientConnection, size: Size): Promise<void> {
  const value = Buffer.alloc(MIB, "v");
  for (let i = 0; i < size.bigKeys; i++)
    await connection.unary(PUT, messageBytes(rpcpb.PutRequestSchema, { key: text(`big/${i}`), value }));
  for (let at = 0; at < size.manyKeys; at += 100) {
    const success = Array.from({ length: 100 }, (_, i) => putOf(`many/${at + i}`));
    await connection.unary(TXN, messageBytes(rpcpb.TxnRequestSchema, { success }));
  }
}

function putOf(key: string) {
  return { request: { case: "requestPut" as const, value: { key: text(key), value: text("v") } } };
}

/** One put and 127 ranges over everything that is large: a request of 3 KB for an answer of gigabytes. */
export const answerOfGigabytes: Attack = async (member) => {
  const rangeOfBig = { request: { case: "requestRange" as const, value: BIG } };
  const success = [putOf("x"), ...Array.from({ length: 127 }, () => rangeOfBig)];
  const message = messageBytes(rpcpb.TxnRequestSchema, { success });
  return { saw: summary(await member.onEach(4, (connection) => outcome(connection, TXN, message))) };
};

/** Comparisons that hold for every key under `many/`, so that each looks at all of them. */
function comparisons(count: number) {
  return Array.from({ length: count }, () => ({
    ...MANY,
    result: rpcpb.Compare_CompareResult.GREATER,
    target: rpcpb.Compare_CompareTarget.VERSION,
    targetUnion: { case: "version" as const, value: 0n },
  }));
}

/** Transactions nested three deep, with 76 000 comparisons of every key under `many/`: 0.8 MB. */
export const nestedComparisons: Attack = async (member) => {
  const compare = comparisons(43);
  const nest = (value: object) => ({ request: { case: "requestTxn" as const, value } });
  const inner = nest({ compare, success: [] });
  const middle = nest({ success: Array.from({ length: 42 }, () => inner) });
  const success = [putOf("x"), ...Array.from({ length: 41 }, () => middle)];
  const message = messageBytes(rpcpb.TxnRequestSchema, { success });
  return { saw: summary(await member.onEach(2, (connection) => outcome(connection, TXN, message))) };
};

/** Transactions that are just short enough to be accepted, a hundred at a time. */
export const costlyTransactions: Attack = async (member) => {
  const message = messageBytes(rpcpb.TxnRequestSchema, { compare: comparisons(30), success: [putOf("x")] });
  const outcomes = await member.onEach(member.size.connections, (connection) =>
    Promise.all(Array.from({ length: 5 }, () => outcome(connection, TXN, message))),
  );
  return { saw: summary(outcomes.flat().map((one) => one.replace(/\d+ bytes/, "a transaction"))) };
};

/** Honest but heavy: every client gets everything. */
export const largeReads: Attack = async (member) => {
  const { bigKeys, readers } = member.size;
  const all = Array.from({ length: readers }, () => countAnswer(member.openSocket(), RANGE, RANGE_OF_BIG));
  const lengths = await Promise.all(all);
  const short = lengths.filter((length) => length <= bigKeys * MIB);
  if (short.length > 0) throw new Error(`${short.length} of ${readers} readers did not get everything`);
  return { saw: summary(lengths.map((length) => `${length} bytes`)) };
};

/** Long lists, many more at once than can be read at the same time. */
export const manyLongRanges: Attack = async (member) => {
  const message = messageBytes(rpcpb.RangeRequestSchema, MANY);
  const outcomes = await member.onEach(member.size.connections, (connection) =>
    Promise.all(Array.from({ length: 30 }, () => outcome(connection, RANGE, message))),
  );
  return { saw: summary(outcomes.flat()) };
};

/** The whole database, over and over at the same time. */
export const snapshotsAndHashes: Attack = async (member) => {
  const { connections, snapshots } = member.size;
  const nothing = Buffer.alloc(0);
  const hash = (connection: ClientConnection) =>
    outcome(connection, "/etcdserverpb.Maintenance/Hash", nothing);
  const images = Array.from({ length: snapshots }, () => {
    return countAnswer(member.openSocket(), "/etcdserverpb.Maintenance/Snapshot", nothing);
  });
  const [lengths, hashes] = await Promise.all([Promise.all(images), member.onEach(connections, hash)]);
  const whole = lengths.filter((length) => length > member.size.bigKeys * MIB).length;
  if (whole < snapshots) throw new Error(`${whole} of ${snapshots} snapshots are whole`);
  return { saw: summary([...lengths.map(() => "a snapshot"), ...hashes.map(() => "a hash")]) };
};
