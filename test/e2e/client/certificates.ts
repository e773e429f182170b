// Creates a CA and certificates for tests, in memory and as PEM.

import "./reflect-metadata.js";
import { webcrypto } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { TlsRules, type TlsSettings } from "#rpc";

x509.cryptoProvider.set(webcrypto as never);

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const DAY_MS = 86_400_000;

export interface Identity {
  readonly cert: string;
  readonly key: string;
}

/** Rules for a listener that shows an identity. With `ca` clients have to show one as well. */
export function serverRules(
  { cert, key, ca }: Identity & { readonly ca?: string },
  settings: Partial<TlsSettings> = {},
): TlsRules {
  const authorities = ca === undefined ? undefined : Buffer.from(ca);
  return new TlsRules({ cert: Buffer.from(cert), key: Buffer.from(key), ca: authorities, ...settings });
}

export interface NameOptions {
  readonly commonName?: string;
  readonly dns?: readonly string[];
  readonly ips?: readonly string[];
  /** Valid until this many days from now; negative: expired. */
  readonly days?: number;
  /** What the certificate may be used for; by default anything. */
  readonly usage?: "server" | "client" | "any";
  /** The key may encrypt keys, and sign nothing. */
  readonly encryptsOnly?: boolean;
  /** Names the serial number of the authority's certificate. */
  readonly namesIssuer?: boolean;
  /** Has a critical extension that no verifier knows. */
  readonly isPrivate?: boolean;
}

const USAGES = {
  server: x509.ExtendedKeyUsage.serverAuth,
  client: x509.ExtendedKeyUsage.clientAuth,
  any: "2.5.29.37.0",
} as const;

export class Authority {
  readonly cert: string;
  private serial = 1;

  private constructor(
    private readonly certificate: x509.X509Certificate,
    private readonly keys: webcrypto.CryptoKeyPair,
  ) {
    this.cert = certificate.toString("pem");
  }

  /** @param days until it ends; negative: it has */
  static async create(name = "test authority", days = 10): Promise<Authority> {
    return Authority.of(await newKeys(), name, "01", days);
  }

  /** The same name and key in another certificate. */
  renewed(): Promise<Authority> {
    return Authority.of(this.keys, this.certificate.subject.replace("CN=", ""), "02");
  }

  private static async of(
    keys: webcrypto.CryptoKeyPair,
    name: string,
    serialNumber: string,
    days = 10,
  ): Promise<Authority> {
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      serialNumber,
      name: `CN=${name}`,
      notBefore: new Date(Date.now() - 2 * DAY_MS),
      notAfter: new Date(Date.now() + days * DAY_MS),
      keys,
      signingAlgorithm: ALGORITHM,
      extensions: [new x509.BasicConstraintsExtension(true, undefined, true)],
    });
    return new Authority(certificate, keys);
  }

  /**
   * An authority whose certificate this one has signed. @param isAuthority false: it has no right to sign
   * others
   */
  async subordinate(name: string, isAuthority = true): Promise<Authority> {
    return this.sign(await newKeys(), name, isAuthority);
  }

  /** The same name and key, signed by another authority. */
  signedBy(other: Authority): Promise<Authority> {
    return other.sign(this.keys, this.certificate.subject.replace("CN=", ""), true);
  }

  private async sign(keys: webcrypto.CryptoKeyPair, name: string, isAuthority: boolean): Promise<Authority> {
    const certificate = await x509.X509CertificateGenerator.create({
      serialNumber: (++this.serial).toString(16).padStart(2, "0"),
      subject: `CN=${name}`,
      issuer: this.certificate.subject,
      notBefore: new Date(Date.now() - 2 * DAY_MS),
      notAfter: new Date(Date.now() + 9 * DAY_MS),
      publicKey: keys.publicKey,
      signingKey: this.keys.privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [new x509.BasicConstraintsExtension(isAuthority, undefined, true)],
    });
    return new Authority(certificate, keys);
  }

  /** A list of the certificates that this authority has revoked, in PEM or DER. */
  async revocationList(revoked: readonly Identity[], format: "pem" | "raw" = "pem"): Promise<Buffer> {
    const list = await x509.X509CrlGenerator.create({
      issuer: this.certificate.subject,
      thisUpdate: new Date(Date.now() - DAY_MS),
      nextUpdate: new Date(Date.now() + DAY_MS),
      entries: revoked.map(({ cert }) => ({
        serialNumber: new x509.X509Certificate(cert).serialNumber,
        revocationDate: new Date(),
      })),
      signingAlgorithm: ALGORITHM,
      signingKey: this.keys.privateKey,
    });
    return format === "pem" ? Buffer.from(pemOf("X509 CRL", list.rawData)) : Buffer.from(list.rawData);
  }

  async issue(options: NameOptions): Promise<Identity> {
    const { commonName = "test", dns = [], ips = [], days = 5, usage } = options;
    const { encryptsOnly = false, namesIssuer = false, isPrivate = false } = options;
    const { subject, serialNumber } = this.certificate;
    const issuer = { name: new x509.GeneralNames([{ type: "dn", value: subject }]), serialNumber };
    const keys = await newKeys();
    const names = [
      ...dns.map((value) => ({ type: "dns" as const, value })),
      ...ips.map((value) => ({ type: "ip" as const, value })),
    ];
    const certificate = await x509.X509CertificateGenerator.create({
      serialNumber: (++this.serial).toString(16).padStart(2, "0"),
      subject: `CN=${commonName}`,
      issuer: this.certificate.subject,
      notBefore: new Date(Date.now() - 2 * DAY_MS),
      notAfter: new Date(Date.now() + days * DAY_MS),
      publicKey: keys.publicKey,
      signingKey: this.keys.privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: [
        ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
        ...(encryptsOnly ? [new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyEncipherment, true)] : []),
        ...(namesIssuer ? [new x509.AuthorityKeyIdentifierExtension(issuer)] : []),
        ...(isPrivate ? [new x509.Extension("1.2.3.4", true, new Uint8Array([5, 0]))] : []),
        ...(usage === undefined ? [] : [new x509.ExtendedKeyUsageExtension([USAGES[usage]])]),
      ],
    });
    return identityOf(certificate, keys);
  }

  /** The authority itself, as a client or server. */
  identity(): Promise<Identity> {
    return identityOf(this.certificate, this.keys);
  }
}

async function identityOf(
  certificate: x509.X509Certificate,
  { privateKey }: webcrypto.CryptoKeyPair,
): Promise<Identity> {
  const key = await webcrypto.subtle.exportKey("pkcs8", privateKey);
  return { cert: certificate.toString("pem"), key: pemOf("PRIVATE KEY", key) };
}

function pemOf(label: string, der: ArrayBuffer): string {
  const lines = Buffer.from(der)
    .toString("base64")
    .replace(/(.{64})/g, "$1\n")
    .trimEnd();
  return `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`;
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, [
    "sign",
    "verify",
  ]) as Promise<webcrypto.CryptoKeyPair>;
}
