// The benchmark's TLS section measures puts and ranges with 100 requests in flight over TLS 1.3. Both members
// have the same certificate, and the client offers one cipher suite.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { measureLoads } from "./load.mjs";
import { PUT, RANGE } from "./messages.mjs";
import { TLS_TARGETS } from "./targets.mjs";

/** Name, method, connections, streams per connection, requests. */
const LOADS = [
  ["put 100", PUT, 10, 10, 40_000],
  ["range 100", RANGE, 10, 10, 80_000],
];

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureTls(pair, report, sizes) {
  if (!pair.other.owned) throw new Error("the tls section starts both members itself: leave out --other");
  report.begin("TLS");
  const directory = mkdtempSync(join(tmpdir(), "bench-tls-"));
  try {
    const certificate = makeCertificate(directory);
    for (const endpoint of pair.both) await endpoint.serveTls(certificate);
    await measureLoads(pair, report, sizes, LOADS, TLS_TARGETS);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Creates a self-signed certificate with a P-256 key, using the openssl command. */
export function makeCertificate(directory) {
  const files = { cert: join(directory, "cert.pem"), key: join(directory, "key.pem") };
  const kind = ["req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"];
  const subject = ["-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", [...kind, ...subject, "-keyout", files.key, "-out", files.cert], { stdio: "pipe" });
  return files;
}
