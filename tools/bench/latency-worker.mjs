// A worker thread that sends puts at a constant rate and records their latencies (see prober.mjs). Requests
// are sent on schedule without waiting for earlier responses, so a stall affects every put that falls into
// it. The thread also records its own scheduling delay, which limits the accuracy of the latencies.

import { parentPort, workerData } from "node:worker_threads";
import { dial } from "./http2.mjs";
import { numberedPut, shuffled } from "./keys.mjs";
import { PUT } from "./messages.mjs";

const { host, port, perSecond, keys, valueBytes } = workerData;
const WARM_UP = 100;
const client = await dial(host, port);
const interval = 1000 / perSecond;
let latencies = [];
/** The error messages of failed puts. */
let failures = [];
let latenessMs = 0;
let sent = 0;
let outstanding = 0;
let running = false;
let round = 1;
let timer;

function put() {
  const request = numberedPut(shuffled(sent++ % keys, keys), `p${round}`, valueBytes);
  const began = performance.now();
  outstanding++;
  client.call(PUT, request, {
    onMessage() {},
    onEnd(error) {
      if (error !== undefined) failures.push(error.message);
      latencies.push(performance.now() - began);
      outstanding--;
      if (!running && outstanding === 0) report();
    },
  });
}

function run() {
  let due = performance.now();
  const tick = () => {
    const now = performance.now();
    latenessMs = Math.max(latenessMs, now - due);
    while (due <= now) {
      put();
      due += interval;
    }
    timer = setTimeout(tick, Math.max(0, due - performance.now()));
  };
  tick();
}

function report() {
  parentPort.postMessage({ latencies, latenessMs, failures });
}

parentPort.on("message", (order) => {
  if (order === "start") {
    latencies = [];
    failures = [];
    latenessMs = 0;
    running = true;
    round++;
    run();
  } else if (order === "stop") {
    running = false;
    clearTimeout(timer);
    if (outstanding === 0) report();
  } else if (order === "close") {
    client.close();
    parentPort.close();
  }
});

for (let i = 0; i < WARM_UP; i++)
  await client.unary(PUT, numberedPut(shuffled(i % keys, keys), "warm", valueBytes));
parentPort.postMessage("ready");
