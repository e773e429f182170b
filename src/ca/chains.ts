// Helpers for X.509 certificate chains, used by `etcdctl certificates`: which certificate signed which, how
// to build a chain up to its root from a set of candidates, and when a certificate expires.

import type { X509Certificate } from "node:crypto";

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

export function isRoot(certificate: X509Certificate): boolean {
  return isSignedBy(certificate, certificate);
}

export function isAmong(certificate: X509Certificate, others: readonly X509Certificate[]): boolean {
  return others.some((one) => one.raw.equals(certificate.raw));
}

/** Returns `first` and its issuers, as far as `candidates` has them. Of two matching issuers, the one that
 *  expires later is used. */
export function chainFrom(first: X509Certificate, candidates: readonly X509Certificate[]): X509Certificate[] {
  const others = candidates.filter((one) => !one.raw.equals(first.raw));
  const issuers = isRoot(first) ? [] : others.filter((one) => isSignedBy(first, one));
  const [issuer] = issuers.sort((a, b) => expiryOf(b) - expiryOf(a));
  return issuer === undefined ? [first] : [first, ...chainFrom(issuer, others)];
}

/** In milliseconds since the Unix epoch. */
export function expiryOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}

export function pemOf(certificates: readonly X509Certificate[]): string {
  return certificates.map(String).join("");
}
