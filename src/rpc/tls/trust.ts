// Configures node:tls to trust the same certificates as Go's verifier. By default it differs in two ways (and
// in those described in certificate-path.ts):
//
// - It trusts an intermediate CA only together with its root. In Go, every certificate in the CA file is a
//   trust anchor.
// - Without a CA file it uses Node's bundled CAs. Go uses those of the operating system.

import { X509Certificate } from "node:crypto";
import { checkServerIdentity, type PeerCertificate, type SecureContextOptions } from "node:tls";
import { systemAuthorities } from "../x509/system-authorities.js";

const LEGACY_NAME = "x509: certificate relies on legacy Common Name field, use SANs instead";

/** Returns the context options that trust these CAs, or the system's CAs if there are none. */
export function trustOptions(
  ca: SecureContextOptions["ca"],
): Pick<SecureContextOptions, "ca" | "allowPartialTrustChain"> {
  return { ca: ca ?? systemAuthorities(), allowPartialTrustChain: true };
}

/** Parses the certificates of a PEM file. @throws Error if there is none, or if one is malformed */
export function authoritiesIn(pem: Buffer): X509Certificate[] {
  const blocks = pem.toString("latin1").split(/(?=-----BEGIN [A-Z0-9 ]*CERTIFICATE-----)/);
  const certificates = blocks.filter((block) => block.startsWith("-----BEGIN"));
  if (certificates.length === 0) throw new Error("tls: the CA file contains no certificate");
  return certificates.map((block) => new X509Certificate(block));
}

/**
 * Returns why a server's certificate is not valid for `host`, or undefined if it is. As in Go, the common
 * name does not count; node:tls would fall back to it for a certificate without subject alternative names.
 */
export function serverNameFault(host: string, certificate: PeerCertificate): Error | undefined {
  const fault = checkServerIdentity(host, certificate);
  const hasNames = /(?:^|, )(?:DNS|IP Address):/.test(certificate.subjectaltname ?? "");
  if (fault !== undefined || hasNames) return fault;
  return Object.assign(new Error(LEGACY_NAME), { code: "ERR_TLS_CERT_LEGACY_NAME" });
}
