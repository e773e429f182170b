// The benchmark's load section measures puts and ranges of one key, with 1, 100 and 1000 requests in flight.
// The load comes from h2load, which is written in C and so leaves nearly all CPU time to the server. Rounds
// alternate between the two endpoints, and each figure is the median of its rounds.

import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cpuSeconds } from "./endpoints.mjs";
import { PUT, putRequest, RANGE, rangeRequest } from "./messages.mjs";
import { percentile } from "./report.mjs";
import { CPU_TARGETS, NO_WORSE, RATE_TARGETS } from "./targets.mjs";

/** Name, method, connections, streams per connection, requests. */
const LOADS = [
  ["put 1", PUT, 1, 1, 3000],
  ["put 100", PUT, 10, 10, 40_000],
  ["put 1000", PUT, 100, 10, 80_000],
  ["range 1", RANGE, 1, 1, 6000],
  ["range 100", RANGE, 10, 10, 80_000],
  ["range 1000", RANGE, 100, 10, 120_000],
];
const WARM_UP_REQUESTS = 5000;
const H2LOAD_TIMEOUT_MS = 120_000;
/** The shortest response: 5 bytes of gRPC framing, and a header with two IDs, a revision and a term. */
const RESPONSE_BYTES_MIN = 24;
/** Only this cipher suite is offered, so that all servers use the same one. */
const TLS_CIPHER = "TLS_AES_128_GCM_SHA256";

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureLoad(pair, report, { rounds, valueBytes, loadShare }) {
  report.begin("Load");
  const directory = mkdtempSync(join(tmpdir(), "bench-load-"));
  try {
    const key = Buffer.from("side0001");
    const bodies = {
      [PUT]: bodyFile(join(directory, "put"), putRequest(key, Buffer.alloc(valueBytes, "v"))),
      [RANGE]: bodyFile(join(directory, "range"), rangeRequest(key)),
    };
    const log = join(directory, "log");
    for (const method of [PUT, RANGE])
      await pair.each((endpoint) => h2load(endpoint, method, 10, 10, WARM_UP_REQUESTS, bodies[method], log));
    for (const [name, method, connections, streams, full] of LOADS) {
      const requests = Math.ceil(full * loadShare);
      const results = [];
      for (let round = 0; round < rounds; round++) {
        results.push(
          await pair.each((endpoint) =>
            h2load(endpoint, method, connections, streams, requests, bodies[method], log),
          ),
        );
      }
      addRows(report, name, results);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function addRows(report, name, results) {
  const row = (label, unit, better, field, target) =>
    report.addMedian({ name: `${name} in flight: ${label}`, unit, better, target }, results, field);
  row("rate", "req/s", "higher", "rate", RATE_TARGETS[name]);
  row("p99", "ms", "lower", "p99", NO_WORSE);
  row("CPU time", "us/req", "lower", "cpu", CPU_TARGETS[name]);
}

/**
 * Runs h2load once. Returns the requests per second, the p99 in ms, and the server's CPU time per request in
 * microseconds.
 */
export async function h2load(endpoint, method, connections, streams, requests, body, log) {
  rmSync(log, { force: true });
  const before = cpuSeconds(endpoint.pid);
  const text = await run("h2load", [
    // With windows of 1 GiB, flow control never limits the server.
    "-w",
    "30",
    "-W",
    "30",
    "-n",
    String(requests),
    "-c",
    String(connections),
    "-m",
    String(streams),
    "-d",
    body,
    "-H",
    "content-type: application/grpc",
    "-H",
    "te: trailers",
    `--log-file=${log}`,
    "--tls13-ciphers",
    TLS_CIPHER,
    `${endpoint.origin}${method}`,
  ]);
  const cpu = ((cpuSeconds(endpoint.pid) - before) / requests) * 1e6;
  const done = text.match(/(\d+) succeeded, (\d+) failed, (\d+) errored/);
  if (Number(done?.[1]) !== requests)
    throw new Error(`${endpoint.name} ${method}: not every request succeeded\n${text}`);
  // h2load ignores the gRPC status. An error has no message, so it shows as missing data bytes.
  const data = Number(text.match(/\((\d+)\) data/)?.[1]);
  if (!(data >= requests * RESPONSE_BYTES_MIN))
    throw new Error(`${endpoint.name} ${method}: some answers are errors\n${text}`);
  const rate = Number(text.match(/finished in [^,]*, ([\d.]+) req\/s/)[1]);
  const times = readFileSync(log, "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => Number(line.split("\t")[2]))
    .sort((a, b) => a - b);
  return { rate, p99: percentile(times, 0.99) / 1000, cpu };
}

export function bodyFile(path, message) {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  writeFileSync(path, Buffer.concat([head, message]));
  return path;
}

/** Runs a command and returns its output. */
function run(program, args) {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { timeout: H2LOAD_TIMEOUT_MS });
    let output = "";
    child.stdout.on("data", (text) => {
      output += text;
    });
    child.stderr.on("data", (text) => {
      output += text;
    });
    child.once("error", (error) =>
      reject(new Error(`${program} (Debian package nghttp2-client): ${error.message}`)),
    );
    child.once("close", () => resolve(output));
  });
}
