// An application that consumers.mjs runs. It logs errors and a client with pino and winston, and prints "hello"
// if every error is in its line, and the password is in none.

import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { Etcd } from "etcd-ts/embed";
import { Client } from "etcd-ts-client";
import pino from "pino";
import winston from "winston";

const password = "hunter2";
const cluster = await Etcd.cluster(1, { memory: true });
const client = new Client({ endpoints: cluster.endpoints, username: "app", password });
const lost = new Client({ endpoints: [`http://app:${password}@127.0.0.1:1`], unreachableAfterMs: 100 });
await client.kv.put("a", "1");
await client.kv.compact((await client.kv.put("a", "2")).header.revision);

const calls = [
  () => client.kv.put("a", "3", { lease: 7n }),
  () => client.kv.get("a", { revision: 1 }),
  () => client.kv.put("a", "x".repeat(1_800_000)),
  () => client.kv.get("a", { signal: AbortSignal.abort() }),
  () => client.namespace("").watch("a", { startRevision: 1 }).next(),
  () => lost.kv.get("a"),
];

let lines = [];
const stream = new Writable({ write: (line, _, done) => done(void lines.push(String(line))) });
const pinoLog = pino(stream);
const winstonLog = winston.createLogger({ transports: [new winston.transports.Stream({ stream })] });

for (const call of calls) {
  const err = await call().then(assert.fail, (error) => error);
  lines = [];
  pinoLog.error(err);
  pinoLog.error({ err, client, lost, kv: client.kv }, "the call failed");
  pinoLog.error({ err: new Error("the request failed", { cause: err }), ...client });
  winstonLog.error("the call failed", { err, client, lost, kv: client.kv });
  winstonLog.error("the call failed:", err);
  await new Promise(setImmediate);
  assert.equal(lines.length, 5);
  for (const line of lines) {
    assert.ok(line.includes(JSON.stringify(err.text).slice(1, -1)), `${err.text} is missing from ${line}`);
    assert.ok(!line.includes(password), line);
  }
}
client.close();
lost.close();
await cluster.stop();
console.log("hello");
