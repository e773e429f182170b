// The files by which a command shows who it is, and knows whom it talks to. They may be renewed meanwhile, so each connection reads them.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { errorText, neededPem, type PemKind } from "#base";
import type { TlsOptions } from "#client";

/** Paths; "" for a file that is not given. */
type CertificatePaths = Readonly<Record<"ca" | "cert" | "key", string>>;
type CertificateFiles = Readonly<Record<"ca" | "cert" | "key", Buffer | undefined>>;

/**
 * For `tls.certificates` of a client. A renewal writes several files one after the other: until they belong together, the ones that were
 * read last stay in use. The first call throws if there are none.
 * @param warn gets the reason, once for each
 * @param check throws for files that the command does not take
 */
export function renewedCertificates(
  paths: CertificatePaths,
  warn: (reason: string) => void,
  check: (files: CertificateFiles) => void = () => {},
): NonNullable<TlsOptions["certificates"]> {
  let current: CertificateFiles | undefined;
  let failure = "";
  return () => {
    try {
      const files = readFiles(paths);
      check(files);
      // Of the first ones the client says what is wrong.
      if (current !== undefined) checkAuthorities(files.ca, paths.ca);
      current = files;
      failure = "";
    } catch (error) {
      if (current === undefined) throw error;
      if (errorText(error) !== failure) warn(errorText(error));
      failure = errorText(error);
    }
    return current;
  };
}

function readFiles(paths: CertificatePaths): CertificateFiles {
  const [ca, cert] = [paths.ca, paths.cert].map((path) => readPem(path));
  const key = readPem(paths.key, "PRIVATE KEY");
  if (cert !== undefined && key !== undefined) {
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
      throw new Error("tls: private key does not match public key");
  }
  return { ca, cert, key };
}

function checkAuthorities(ca: Buffer | undefined, path: string): void {
  try {
    if (ca !== undefined) new X509Certificate(ca);
  } catch (cause) {
    throw new Error(`tls: the CA file contains no certificate (${path})`, { cause });
  }
}

/** Undefined for the path "". @throws Error in Go's words for a file that cannot be read */
export function readPem(path: string, kind: PemKind = "CERTIFICATE"): Buffer | undefined {
  if (path === "") return undefined;
  try {
    return neededPem(readFileSync(path), path, kind);
  } catch (error) {
    throw new Error(errorText(error, path), { cause: error });
  }
}
