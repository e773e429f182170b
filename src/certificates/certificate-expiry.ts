// Computes when the loaded certificates expire, for the metric that alerts and `etcdctl doctor` read. A chain
// expires with the earliest of its certificates. During a CA rotation the CA file holds several CAs, and the
// one that signed the certificate in use counts.

import { X509Certificate } from "node:crypto";
import type { TlsSettings } from "#rpc";

const BLOCK = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[\s\S]*?-----END (?:TRUSTED )?CERTIFICATE-----/g;

/** Times in milliseconds since the Unix epoch, or undefined if the file is not configured. */
export interface Expiry {
  readonly certificate: number | undefined;
  readonly clientCertificate: number | undefined;
  readonly authority: number | undefined;
}

export function expiryOf({ cert, clientCert, ca }: Pick<TlsSettings, "ca" | "cert" | "clientCert">): Expiry {
  const chain = certificatesIn(cert);
  const authorities = certificatesIn(ca);
  const signer = authorities.find((one) => chain.at(-1)?.checkIssued(one));
  const counted = signer === undefined ? authorities : [signer];
  return {
    certificate: earliestExpiry(chain),
    clientCertificate: earliestExpiry(certificatesIn(clientCert)),
    authority: counted.length === 0 ? undefined : Math.max(...counted.map(expiryTimeOf)),
  };
}

/**
 * Parses the certificates in a PEM text. Malformed ones are skipped; code that relies on them reports them.
 */
export function certificatesIn(pem: string | Buffer = ""): X509Certificate[] {
  return (String(pem).match(BLOCK) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}

function earliestExpiry(chain: readonly X509Certificate[]): number | undefined {
  return chain.length === 0 ? undefined : Math.min(...chain.map(expiryTimeOf));
}

function expiryTimeOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}
