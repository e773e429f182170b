// Checks a newly issued certificate before `etcdctl certificates` writes it. A valid signature is not enough:
// the CA's name constraints, path length, key usage and validity period all decide whether anyone accepts
// it. So the certificate is put through a real TLS handshake in memory.

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import type { Holder, Identity } from "#certificates";
import { commonNameIn, handshakeInMemory, isValidFor, namesOf, TlsRules, Usage } from "#rpc";

/**
 * Verifies a certificate in each role, server and client, that its extended key usage allows.
 * @param identity the private key, and the certificate followed by its intermediate CAs
 * @param trusted the CA certificates that the other side trusts, in PEM
 * @returns why the other side rejects the certificate, or undefined if it is accepted
 */
export function verificationFailure(identity: Identity, trusted: string): Promise<string | undefined> {
  const certificate = new X509Certificate(identity.cert);
  const own = { cert: Buffer.from(identity.cert), key: Buffer.from(identity.key) };
  const mutual = new TlsRules({ ...own, ca: Buffer.from(trusted) });
  const isServer = allows(certificate, Usage.Server);
  const isServerOnly = isServer && !allows(certificate, Usage.Client);
  return handshakeInMemory(isServerOnly ? new TlsRules(own) : mutual, {
    ...mutual.clientOptions,
    rejectUnauthorized: isServer,
    // No host is dialed here. `missingHost` checks the names.
    checkServerIdentity: () => undefined,
  });
}

/** Returns the first of the host names and IP addresses that the certificate is not valid for. */
export function missingHost(certificate: X509Certificate, hosts: readonly string[]): string | undefined {
  const names = namesOf(certificate, "DNS");
  return hosts.find((host) => (isIP(host) === 0 ? !names.includes(host) : !isValidFor(certificate, host)));
}

/** Reads back whom a certificate was issued to. One that cannot identify a server counts as a client's. */
export function holderOf(certificate: X509Certificate): Holder {
  const hosts = [...namesOf(certificate, "IP Address"), ...namesOf(certificate, "DNS")];
  const isClient = hosts.length === 0 || !allows(certificate, Usage.Server);
  return { commonName: commonNameIn(certificate), hosts, isClient };
}

function allows(certificate: X509Certificate, usage: Usage): boolean {
  // Despite its name, Node's `keyUsage` holds the extended key usages. Without the extension, all are
  // allowed.
  const usages: readonly string[] | undefined = certificate.keyUsage;
  return usages === undefined || usages.includes(usage);
}
