// Writes a CA and one certificate to disk, which everything on 127.0.0.1 uses.

import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../e2e/client/certificates.js";
import type { TlsFiles } from "../../support/index.js";

export async function writeTlsFiles(folder: string): Promise<TlsFiles> {
  const authority = await Authority.create();
  const { cert, key } = await authority.issue({ ips: ["127.0.0.1"], dns: ["localhost"] });
  const files = { ca: join(folder, "ca.pem"), cert: join(folder, "cert.pem"), key: join(folder, "key.pem") };
  writeFileSync(files.ca, authority.cert);
  writeFileSync(files.cert, cert);
  writeFileSync(files.key, key);
  chmodSync(files.key, 0o600);
  return files;
}
