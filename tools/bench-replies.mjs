#!/usr/bin/env node
// Benchmarks large gRPC responses: their throughput, and the CPU time of the server process. The client runs
// in a separate process. The figures are meant for comparing two builds on the same machine.
//
//   node tools/bench-replies.mjs [value bytes] [values per reply] [calls in flight]

import { fork } from "node:child_process";
import { WireWriter } from "../dist/base/index.js";
import { RpcListener, RpcServer } from "../dist/rpc/index.js";
import { dial } from "./bench/http2.mjs";

const SECONDS = 3;
/** The client's flow-control windows: practically unlimited, and the initial window of a Go client. */
const WINDOWS = [0x7fff_ffff, 65_535];

if (process.argv[2] === "--client") await runClient(...process.argv.slice(3).map(Number));
else await runServer(...process.argv.slice(2).map(Number));

async function runServer(valueBytes = 50 * 1024, values = 100, inFlight = 1) {
  const value = Buffer.alloc(valueBytes, 1);
  const server = new RpcServer();
  server.register("bench.Replies", "Whole", "unary", (call) => {
    const out = new WireWriter(64 * 1024);
    for (let i = 0; i < values; i++) out.bytes(value);
    call.reply(out.view());
  });
  server.register("bench.Replies", "Pieces", "unary", (call) => {
    let written = 0;
    const go = () => {
      while (written < values) {
        written++;
        if (!call.writePiece(value)) return;
      }
    };
    call.observer = { onMessage() {}, onHalfClose() {}, onCancel() {}, onDrain: go };
    call.beginReply(valueBytes * values);
    go();
  });
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  for (const window of WINDOWS) {
    for (const method of server.methods.values()) await measure(method.name, listener.port, window, inFlight);
  }
  server.close();
  await listener.close();
}

async function measure(name, port, window, inFlight) {
  const client = fork(process.argv[1], ["--client", port, window, inFlight]);
  const next = () => new Promise((resolve) => client.once("message", resolve));
  await next();
  client.send(name);
  await next();
  const before = process.cpuUsage();
  client.send(name);
  const { replies, bytes, seconds } = await next();
  const { user, system } = process.cpuUsage(before);
  client.kill();
  const rate = `${(replies / seconds).toFixed(0)} replies/s, ${(bytes / seconds / 2 ** 20).toFixed(0)} MiB/s`;
  const cost = `${((user + system) / replies).toFixed(0)} us of CPU time each (user ${(user / replies).toFixed(0)})`;
  console.log(`${name}, window ${window}: ${rate}, ${cost}`);
}

async function runClient(port, windowBytes, inFlight) {
  const client = await dial("127.0.0.1", port, { windowBytes });
  process.on("message", async (name) => {
    const start = performance.now();
    let replies = 0;
    let bytes = 0;
    const loop = async () => {
      while (performance.now() - start < SECONDS * 1000) {
        await client.drain(`/bench.Replies/${name}`, Buffer.from("x"), (length) => {
          replies++;
          bytes += length;
        });
      }
    };
    await Promise.all(Array.from({ length: inFlight }, loop));
    process.send({ replies, bytes, seconds: (performance.now() - start) / 1000 });
  });
  process.send("ready");
}
