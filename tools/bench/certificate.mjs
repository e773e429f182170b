// The certificate of the benchmarks whose members serve TLS.

import { execFileSync } from "node:child_process";
import { join } from "node:path";

/** Creates a self-signed certificate with a P-256 key, using the openssl command. */
export function makeCertificate(directory) {
  const files = { cert: join(directory, "cert.pem"), key: join(directory, "key.pem") };
  const kind = ["req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"];
  const subject = ["-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", [...kind, ...subject, "-keyout", files.key, "-out", files.cert], { stdio: "pipe" });
  return files;
}
