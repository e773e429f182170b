// An honest client: 200 requests a second, puts and gets in turn, each with a deadline. It is a process of
// its own, so that what the attackers do to theirs does not count. Latencies are taken from the moment at
// which a request was due.
//
//   node bystander.mjs '{"options": (of `dial`), "metadata": (of its calls)}'
//
// Every message from the parent ends a phase, and gets the phase's figures as its response.

import { performance } from "node:perf_hooks";
import { dial } from "#rpc";

const INTERVAL_MS = 5;
const TIMEOUT_MS = 10_000;

const { options, metadata } = JSON.parse(process.argv[2]);
const connection = await dial(options);
const key = Buffer.from("\x0a\x09bystander");
const put = Buffer.concat([key, Buffer.from("\x12\x05value")]);

let latencies = [];
let errors = [];
let due = performance.now();

function request(index) {
  const since = due;
  const [path, message] = index % 2 === 0 ? ["/etcdserverpb.KV/Put", put] : ["/etcdserverpb.KV/Range", key];
  connection.unary(path, message, { metadata, timeoutMs: TIMEOUT_MS }).then(
    () => latencies.push(performance.now() - since),
    (error) => {
      latencies.push(performance.now() - since);
      errors.push(String(error.message));
    },
  );
}

let count = 0;
setInterval(() => {
  for (; due <= performance.now(); due += INTERVAL_MS) request(count++);
}, INTERVAL_MS);

process.on("message", () => {
  const sorted = latencies.sort((a, b) => a - b);
  const at = (share) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  process.send({
    requests: sorted.length,
    p50: at(0.5),
    p99: at(0.99),
    max: at(1),
    errors: [...new Set(errors)],
  });
  latencies = [];
  errors = [];
});
process.on("disconnect", () => process.exit(0));
