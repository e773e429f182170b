// The common parts of the workloads of `etcdctl benchmark`: opening the clients, and sending a number of
// requests through them concurrently, at an optional rate limit. `etcdctl check` uses the same load
// generator.

import { setTimeout as pause } from "node:timers/promises";
import { badArgs, ExitCode, ExitError } from "#base";
import type { Client } from "#client";
import type { FlagValues } from "../../flags/index.js";
import type { Context } from "../context.js";
import type { Samples } from "./samples.js";

/** Runs one workload, and returns its measurements. */
export type Load = (bench: Bench) => Promise<readonly Samples[]>;

/** The input of a workload. */
export interface Bench {
  readonly args: readonly string[];
  readonly flags: FlagValues;
  /** As many as `--clients` asks for. They share the `--conns` connections. */
  readonly clients: readonly Client[];
  /** Aborted when the user interrupts the run. The measurements so far are still reported. */
  readonly signal: AbortSignal;
  /** Returns the value of a flag that must be greater than 0. */
  positive(name: string): number;
}

export async function benchOf(context: Context): Promise<Bench> {
  const { args, flags, host, timeout } = context;
  const positive = (name: string): number => {
    const value = flags.number(name);
    if (value > 0) return value;
    throw badArgs(`expected positive --${name}, got (${value})`);
  };
  const [conns, count] = [positive("conns"), positive("clients")];
  const endpoints = flags.bool("target-leader") ? [await leaderOf(context)] : undefined;
  const connections: Client[] = [];
  for (let i = 0; i < Math.min(conns, count); i++) connections.push(await context.client(endpoints));
  // Fail early if no server is reachable. Otherwise every request would have to time out.
  await connections[0].maintenance.status(timeout);
  const clients = Array.from({ length: count }, (_, i) => connections[i % connections.length]);
  return { args, flags, clients, signal: host.interrupted(), positive };
}

/**
 * Sends `total` requests, with one in flight per client.
 * @param rate the limit in requests per second over all clients, or 0 for none
 * @param send gets the index of the request and the index of the client
 */
export async function flood(
  { clients, signal }: Pick<Bench, "clients"> & Partial<Pick<Bench, "signal">>,
  total: number,
  rate: number,
  send: (client: Client, i: number, worker: number) => Promise<void>,
): Promise<void> {
  const started = performance.now();
  let sent = 0;
  const work = async (client: Client, worker: number): Promise<void> => {
    while (sent < total && !signal?.aborted) {
      const i = sent++;
      await dueAt(started, i, rate);
      await send(client, i, worker);
    }
  };
  await Promise.all(clients.map(work));
}

/**
 * Waits until request `i` is due, at `rate` requests per second since `started`. A rate of 0 means no limit.
 */
export async function dueAt(started: number, i: number, rate: number): Promise<void> {
  const early = rate === 0 ? 0 : started + (i * 1000) / rate - performance.now();
  if (early > 0) await pause(early);
}

async function leaderOf(context: Context): Promise<string> {
  for (const endpoint of await context.endpoints()) {
    const { header, leader } = await (await context.client([endpoint])).maintenance.status(context.timeout);
    if (header.memberId === leader) return endpoint;
  }
  throw new ExitError(ExitCode.BadConnection, "none of the endpoints belongs to the leader");
}

/** Returns a key of `bytes` bytes that starts with `number` as a 64-bit integer. */
export function keyOf(bytes: number, number: number): Buffer {
  if (bytes < 8) throw badArgs(`expected --key-size of at least 8, got (${bytes})`);
  const key = Buffer.alloc(bytes);
  key.writeBigUInt64BE(BigInt(number));
  return key;
}
