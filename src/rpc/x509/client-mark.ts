// The mark by which `etcdctl certificates client` keeps its certificates out of peer ports, even those that
// trust the clients' CA. The extended key usage cannot do that: a member may dial its peers with a
// certificate that is valid for client authentication only.
//
// The mark is a comment extension, which OpenSSL prints and every verifier ignores. Go members ignore it too,
// so it does not replace a separate peer CA.

import type { X509Certificate } from "node:crypto";

const TEXT = "etcd-ts: a client's certificate, not valid at a peer port";
const IA5_STRING = 0x16;

/** The OID and the DER value of the extension. */
export const CLIENT_MARK = {
  oid: "2.16.840.1.113730.1.13",
  value: Buffer.concat([Buffer.of(IA5_STRING, TEXT.length), Buffer.from(TEXT)]),
} as const;

export function hasClientMark(certificate: X509Certificate): boolean {
  return certificate.raw.includes(CLIENT_MARK.value);
}
