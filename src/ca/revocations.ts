// Finds the certificates that the CRLs in a certificate directory revoke. They are not renewed, because the Go
// etcd and earlier releases would accept the same key under its new serial number.

import type { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { errorText } from "#base";
import { firstSerial, revokedSerials } from "#rpc";
import { type Files, failure } from "./files.js";

/** Such a file must be a CRL. Any other with a `CANDIDATE` name is one if it has the PEM label. */
const CRL_NAME = /\.crl$|crl.*\.der$/i;
const CANDIDATE = /\.(pem|crl|der)$/i;

/**
 * Returns a function that gives the path of the CRL that revokes a certificate, if there is one.
 * @throws ExitError if a CRL cannot be read
 */
export function revocationsIn(files: Files): (certificate: X509Certificate) => string | undefined {
  const lists = readdirSync(files.directory)
    .filter((file) => CANDIDATE.test(file))
    .map((file) => ({ path: files.path(file), serials: serialsIn(files.path(file), file) }));
  return ({ serialNumber }) => lists.find(({ serials }) => serials?.has(firstSerial(serialNumber)))?.path;
}

function serialsIn(path: string, file: string): ReadonlySet<string> | undefined {
  let content: Buffer | undefined;
  try {
    content = readFileSync(path);
    if (!CRL_NAME.test(file) && !content.includes("BEGIN X509 CRL")) return undefined;
    return new Set([...revokedSerials(content)].map(firstSerial));
  } catch (error) {
    // Other unreadable files are reported where certificates are listed.
    if (content === undefined && !/crl/i.test(file)) return undefined;
    throw failure(
      `cannot tell which certificates ${path} revokes: ${errorText(error)}. No file was changed; repair this one or move it out of the directory`,
    );
  }
}
