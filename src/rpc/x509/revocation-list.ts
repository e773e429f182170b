// Parses certificate revocation lists (CRLs, RFC 5280 §5.1), in PEM or DER. Only the serial numbers are used.
// As in etcd, the signature and the dates of the list are not checked.
//
//   CertificateList { tbsCertList { version?, signature, issuer, thisUpdate, nextUpdate?,
//                                   revokedCertificates?, [0]? }, ... }

import { elementsOf, firstOf, Tag } from "./certificate-fields.js";

const PEM_BLOCK = /-----BEGIN X509 CRL-----([A-Za-z0-9+/=\s]+)-----END X509 CRL-----/g;

/**
 * Returns the revoked serial numbers, in the form of `plainSerial`.
 * @throws Error if the file is not a CRL
 */
export function revokedSerials(file: Uint8Array): ReadonlySet<string> {
  const serials = new Set<string>();
  const whole = Buffer.from(file.buffer, file.byteOffset, file.length);
  const blocks = [...whole.toString("latin1").matchAll(PEM_BLOCK)].map(([, text]) =>
    Buffer.from(text, "base64"),
  );
  try {
    for (const der of blocks.length > 0 ? blocks : [whole]) readList(der, serials);
  } catch (error) {
    throw new Error("x509: malformed crl: not a certificate revocation list in PEM or DER", { cause: error });
  }
  return serials;
}

/** A serial number in lower-case hex, without leading zeros. */
export function plainSerial(hex: string): string {
  return hex.toLowerCase().replace(/^0+(?=.)/, "");
}

function readList(der: Buffer, serials: Set<string>): void {
  const signed = firstOf(firstOf(der, Tag.Sequence), Tag.Sequence);
  const fields = [...elementsOf(signed)];
  const from = fields[0]?.tag === Tag.Integer ? 3 : 2;
  const revoked = fields.slice(from).find(({ tag }) => tag !== Tag.UtcTime && tag !== Tag.GeneralizedTime);
  if (fields.length <= from || fields[from].tag === Tag.Sequence) throw new Error("no list of certificates");
  if (revoked?.tag !== Tag.Sequence) return;
  for (const { content } of elementsOf(revoked.content))
    serials.add(plainSerial(firstOf(content, Tag.Integer).toString("hex")));
}
