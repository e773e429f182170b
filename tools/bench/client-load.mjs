// Measures the calls of one client library in a separate process, for clients.mjs. It prints the calls per
// second and the CPU time per call in microseconds.
//
//   node client-load.mjs KIND ENDPOINT METHOD IN_FLIGHT MS
//
// It measures for MS milliseconds, after a warm-up of half as many. MS is CPU time, so that V8 has optimized
// every library equally far, even on a busy machine.

import { performance } from "node:perf_hooks";
import { PUT, putRequest, RANGE, rangeRequest } from "./messages.mjs";

const KEY = "client/key";
const VALUE = "v".repeat(256);

/** Each function returns the two calls, and a function that closes the client. */
const LIBRARIES = {
  async ours(endpoint) {
    const { Client } = await import(process.env.CLIENT_MODULE ?? "etcd-ts");
    const client = new Client({ endpoints: [endpoint] });
    return {
      put: () => client.kv.put(KEY, VALUE),
      get: () => client.kv.get(KEY),
      close: () => client.close(),
    };
  },
  async etcd3(endpoint) {
    const { Etcd3 } = await import("etcd3");
    const client = new Etcd3({ hosts: `http://${endpoint}` });
    return {
      put: () => client.put(KEY).value(VALUE),
      get: () => client.get(KEY).string(),
      close: () => client.close(),
    };
  },
  /** Works on raw bytes, so it omits the encoding and decoding that an application would have to add. */
  async "grpc-js"(endpoint) {
    const { Client, credentials } = await import("@grpc/grpc-js");
    const client = new Client(endpoint, credentials.createInsecure());
    const same = (bytes) => bytes;
    const call = (path, request) => () =>
      new Promise((resolve, reject) => {
        client.makeUnaryRequest(path, same, same, request, (error, response) =>
          error === null ? resolve(response) : reject(error),
        );
      });
    return {
      put: call(PUT, Buffer.from(putRequest(Buffer.from(KEY), Buffer.from(VALUE)))),
      get: call(RANGE, Buffer.from(rangeRequest(Buffer.from(KEY)))),
      close: () => client.close(),
    };
  },
};

/** The CPU time is read only once per this many calls, because reading it has a noticeable cost. */
const CALLS_PER_SAMPLE = 32;

/** Returns the number of calls. */
async function drive(call, inFlight, ms) {
  let calls = 0;
  let isOver = false;
  const before = process.cpuUsage();
  const worker = async () => {
    while (!isOver) {
      await call();
      if (++calls % CALLS_PER_SAMPLE > 0) continue;
      const { user, system } = process.cpuUsage(before);
      isOver = (user + system) / 1000 >= ms;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  return calls;
}

const [kind, endpoint, method, inFlight, ms] = process.argv.slice(2);
const client = await LIBRARIES[kind](endpoint);
await client.put();
await drive(client[method], Number(inFlight), Number(ms) / 2);
const [start, cpu] = [performance.now(), process.cpuUsage()];
const calls = await drive(client[method], Number(inFlight), Number(ms));
const { user, system } = process.cpuUsage(cpu);
const seconds = (performance.now() - start) / 1000;
console.log(JSON.stringify({ rate: calls / seconds, cpu: (user + system) / calls }));
client.close();
