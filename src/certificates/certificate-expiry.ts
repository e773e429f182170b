// Computes when the loaded certificates expire, for the metric that alerts and `etcdctl doctor` read. A chain
// expires with the earliest of its certificates. During a CA rotation the CA file holds several CAs, and the
// one that signed the certificate in use counts.

import { X509Certificate } from "node:crypto";
import type { Metrics } from "#server";

const BLOCK = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[\s\S]*?-----END (?:TRUSTED )?CERTIFICATE-----/g;

/** The contents of the PEM files. */
interface PemFiles {
  readonly cert?: Buffer | undefined;
  readonly clientCert?: Buffer | undefined;
  readonly ca?: Buffer | undefined;
}

/** Times in milliseconds since the Unix epoch, or undefined if the file is not configured. */
export interface Expiry {
  readonly certificate: number | undefined;
  readonly clientCertificate: number | undefined;
  readonly authority: number | undefined;
}

export function expiryOf({ cert, clientCert, ca }: PemFiles): Expiry {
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

/** The client port or the peer port, or undefined if it has no certificates. */
type Side = { readonly expiry: Expiry; readonly isVerified: boolean } | undefined;

export function registerExpiry(
  metrics: Metrics,
  { clients, peers }: { readonly clients: Side; readonly peers: Side },
): void {
  const help = "When the certificate of this side, or its CA, expires, in Unix seconds.";
  const samples = () => {
    const [own, between] = [clients, peers].map((side) => (side?.isVerified ? side.expiry : undefined));
    const all = [
      ["server", "certificate", own?.certificate],
      ["server", "authority", own?.authority],
      ["client", "certificate", own?.clientCertificate],
      ["peer", "certificate", earlier(between?.certificate, between?.clientCertificate)],
      ["peer", "authority", between?.authority],
    ] as const;
    return all.flatMap(([side, kind, endsAt]) =>
      endsAt === undefined ? [] : [{ labels: { side, kind }, value: endsAt / 1000 }],
    );
  };
  metrics.add({ gauges: [["etcd_certificate_expiry_timestamp_seconds", help, samples]] });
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

function earlier(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined || b === undefined ? (a ?? b) : Math.min(a, b);
}

function expiryTimeOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}
