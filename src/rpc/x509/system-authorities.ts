// Loads the CAs that the operating system trusts, as Go does. Node's bundled list lacks the CAs that an
// operator has added to the machine, so it is used only if the system has no CA files.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { ifReadable } from "#base";

/** The CA bundles of Linux distributions and BSDs. The first one that exists is read. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const DIRECTORIES = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

let known: string[] | undefined;

/** Returns the system's CAs in PEM, or undefined if it has none. They are read once. `SSL_CERT_FILE` and
 *  `SSL_CERT_DIR` replace the default locations, and `NODE_EXTRA_CA_CERTS` adds to them. */
export function systemAuthorities(): string[] | undefined {
  known ??= readAuthorities(process.env);
  return known.length === 0 ? undefined : known;
}

/** @param env the environment variables of the process */
export function readAuthorities(env: NodeJS.ProcessEnv): string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS } = env;
  const found = new Set<string>();
  const add = (file: string): boolean => {
    const text = ifReadable(() => readFileSync(file, "latin1"));
    for (const [certificate] of (text ?? "").matchAll(CERTIFICATE)) found.add(certificate);
    return text !== undefined;
  };
  for (const file of SSL_CERT_FILE ? [SSL_CERT_FILE] : BUNDLES) if (add(file)) break;
  // The default directories only repeat the certificates of the bundle.
  if (SSL_CERT_DIR || found.size === 0) {
    for (const directory of SSL_CERT_DIR ? SSL_CERT_DIR.split(":") : DIRECTORIES) {
      for (const name of ifReadable(() => readdirSync(directory)) ?? []) add(join(directory, name));
    }
  }
  if (NODE_EXTRA_CA_CERTS) {
    // They add to the CAs that would be trusted without them.
    if (found.size === 0) for (const certificate of rootCertificates) found.add(certificate);
    add(NODE_EXTRA_CA_CERTS);
  }
  return [...found];
}
