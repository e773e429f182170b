// Generates and writes the keys of the benchmarks that need a large store. The keys are distinct, have a
// fixed length, and are written in shuffled order. Each is a separate put, and many puts are in flight at
// once.

import { PUT, putRequest } from "./messages.mjs";

const KEY_BYTES = 40;
const VALUE_BYTES = 256;
const CONNECTIONS = 10;
const STREAMS_PER_CONNECTION = 100;
/** A stride that is prime, so that it visits each number below `count` once. */
const STRIDE = 514_229;
const DIGITS = 8;
/** The number of prefixes over which `interleaved` spreads the keys. */
export const PREFIXES = 100;

export const ALL_KEYS = Buffer.from("bench/");

/** Returns the key with this number. Keys sort in the same order as their numbers. */
export function numberedKey(number) {
  return Buffer.from(`bench/${String(number).padStart(DIGITS, "0")}`.padEnd(KEY_BYTES, "/"));
}

/** Returns the prefix that this key shares with its block of 10,000 keys. */
export function prefixOf10000(number) {
  return Buffer.from(
    `bench/${String(number)
      .padStart(DIGITS, "0")
      .slice(0, DIGITS - 4)}`,
  );
}

/** The number of the i-th key written, of `count`. */
export function shuffled(i, count) {
  return Number((BigInt(i) * BigInt(STRIDE)) % BigInt(count));
}

/** The number of the i-th key written, of `count`, when each prefix gets its next key in turn. */
export function interleaved(i, count) {
  const keysPerPrefix = Math.ceil(count / PREFIXES);
  return (i % PREFIXES) * keysPerPrefix + Math.floor(i / PREFIXES);
}

/** A put of that key with a value that differs from round to round. */
export function numberedPut(number, round, valueBytes = VALUE_BYTES) {
  return putRequest(numberedKey(number), Buffer.alloc(valueBytes, `${round}-${number}-`));
}

/**
 * Sends the puts `request(i)` for every i below `count`, with `inFlight` of them in flight. Resolves with the
 * elapsed seconds.
 */
export async function putMany(endpoint, count, request, inFlight = CONNECTIONS * STREAMS_PER_CONNECTION) {
  const connections = Math.min(CONNECTIONS, inFlight);
  const clients = await Promise.all(Array.from({ length: connections }, () => endpoint.dial()));
  const began = performance.now();
  try {
    await new Promise((resolve, reject) => {
      const state = { next: 0, done: 0 };
      const observe = (client) => {
        const observer = {
          onMessage() {},
          onEnd(error) {
            if (error !== undefined) return reject(error);
            state.done++;
            if (state.next < count) client.call(PUT, request(state.next++), observer);
            else if (state.done === count) resolve();
          },
        };
        return observer;
      };
      const observers = clients.map(observe);
      for (let i = 0; i < inFlight && state.next < count; i++)
        clients[i % connections].call(PUT, request(state.next++), observers[i % connections]);
    });
  } finally {
    for (const client of clients) client.close();
  }
  return (performance.now() - began) / 1000;
}
