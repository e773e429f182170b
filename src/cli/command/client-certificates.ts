// Loads the CA bundle, client certificate and key that a command was given as flags. The files are read again
// for every connection, so that long-running commands such as `watch` or the gRPC proxy survive a certificate
// renewal.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { errorText, neededPem, type PemKind } from "#base";
import type { TlsOptions } from "#client";

/** The path of each file, or "" if it was not given. */
type CertificatePaths = Readonly<Record<"ca" | "cert" | "key", string>>;
type CertificateFiles = Readonly<Record<"ca" | "cert" | "key", Buffer | undefined>>;

/**
 * Returns a callback for a client's `tls.certificates`. A renewal replaces the files one at a time, so while
 * they do not match, the last valid set stays in use. The callback throws only if there has never been one.
 * @param warn called with the reason, once per distinct failure
 * @param check throws for files that the command does not accept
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
      // For the first set, the client itself reports an invalid CA file.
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

/**
 * Returns undefined if `path` is empty.
 * @throws Error with Go's message if the file cannot be read
 */
export function readPem(path: string, kind: PemKind = "CERTIFICATE"): Buffer | undefined {
  if (path === "") return undefined;
  try {
    return neededPem(readFileSync(path), path, kind);
  } catch (error) {
    throw new Error(errorText(error, path), { cause: error });
  }
}
