// The TLS policy of a port: which certificate it presents, and which clients it accepts. A `TlsRules` is
// built from the contents of the certificate files (the certificates module reads them) and is immutable.
// When a file changes, the listener gets a new object.
//
// The TLS contexts and the check of client certificates are one object, so a port cannot be opened without
// the check. With mTLS, session resumption is disabled, because a resumed session is not verified against the
// current CAs.

import { constants, X509Certificate } from "node:crypto";
import {
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
  type TlsOptions,
} from "node:tls";
import { errorText } from "#base";
import {
  addressMismatch,
  commonNameIn,
  isValidFor,
  noteCommonName,
  type Resolver,
  SYSTEM_RESOLVER,
} from "../x509/certificate-names.js";
import { certificatesOf, isGoodDespite, leadsTo, Usage } from "../x509/certificate-path.js";
import { hasClientMark } from "../x509/client-mark.js";
import { issuerOf, revocationLists } from "../x509/revocation-list.js";
import { firstSerial } from "../x509/serials.js";
import type { DialOptions } from "./dial-tls.js";
import { explainTlsError, NO_CERTIFICATE, NOT_VERIFIED } from "./tls-errors.js";
import { suiteOptions } from "./tls-suites.js";
import { authoritiesIn, serverNameFault, trustOptions } from "./trust.js";

const REJECTED = "client certificate authentication failed";
const NO_LONGER_TRUSTED = "transport: the CA of this certificate is no longer trusted";
const MARKED_AS_CLIENT =
  'a certificate from "etcdctl certificates client" is not valid at the peer port; members need one from "etcdctl certificates member"';
/** The value is arbitrary, but without one OpenSSL rejects clients that try to resume a session. */
const SESSION_ID_CONTEXT = "etcd-ts";

/** The contents of the PEM files, and the values of etcd's TLS flags. */
export interface TlsSettings {
  /** A server needs both `cert` and `key`. */
  readonly cert?: Buffer | undefined;
  readonly key?: Buffer | undefined;
  /** Presented when connecting to other servers. The defaults are `cert` and `key`. */
  readonly clientCert?: Buffer | undefined;
  readonly clientKey?: Buffer | undefined;
  /** The CAs that are trusted to sign clients and other servers. The default is the system's CAs. */
  readonly ca?: Buffer | undefined;
  /** A certificate revocation list (CRL), in PEM or DER. */
  readonly crl?: Buffer | undefined;
  /** Requires a client certificate. Setting `ca` has the same effect. */
  readonly clientCertAuth?: boolean;
  /** The other side's certificate must have one of these common names, or match one of these hosts. */
  readonly allowedCn?: readonly string[];
  readonly allowedHostnames?: readonly string[];
  /** A client's certificate must match its source address. etcd requires this between members. */
  readonly checkAddress?: boolean;
  /** Rejects the certificates that were issued to clients (client-mark.ts). */
  readonly membersOnly?: boolean;
  /** The certificate is self-signed (--auto-tls), so other servers' certificates are not verified. */
  readonly selfSigned?: boolean;
  /** Cipher suites by their names in Go, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256. */
  readonly cipherSuites?: readonly string[];
  /** "TLS1.2", "TLS1.3" or "". */
  readonly minVersion?: string;
  readonly maxVersion?: string;
  /** The 48 bytes that protect session tickets. By default, they are random. */
  readonly ticketKeys?: Buffer;
}

/** The content of a file cannot be used. */
export class TlsFileError extends Error {
  /** @param file the field of `TlsSettings`; for a certificate, the fault may also be in its key */
  constructor(
    readonly file: "cert" | "clientCert" | "ca" | "crl",
    cause: unknown,
  ) {
    super(errorText(cause), { cause });
  }
}

/** What a listener needs for TLS. */
export interface ServerTls {
  /** Options for Node's TLS server. Our own listener does not use them (handshake.ts). */
  readonly options: TlsOptions;
  /** The certificate and key. It has no CAs, because OpenSSL would send them along with the certificate. */
  readonly context: SecureContext;
  /** Set if client certificates are required: like `context`, plus the CAs to verify them against. */
  readonly clientAuthorities: SecureContext | undefined;
  /** Called after each handshake, before any data is read.
   *  @param fault OpenSSL's objection to the client's certificate (`certificateFault`)
   *  @returns why the connection is rejected, or undefined if it is accepted */
  check(socket: TLSSocket, fault?: string): string | undefined | Promise<string | undefined>;
  /** Returns why a chain that earlier rules have accepted, leaf first, no longer authenticates. */
  withdrawalOf?(shown: readonly X509Certificate[]): string | undefined;
}

/** Node returns a client's whole chain only once. */
const CHAINS = new WeakMap<TLSSocket, readonly X509Certificate[]>();

/** Returns the chain that `TlsRules.check` has seen, leaf first, and frees its memory. */
export function takeChain(socket: TLSSocket): readonly X509Certificate[] | undefined {
  const shown = CHAINS.get(socket);
  CHAINS.delete(socket);
  return shown;
}

export class TlsRules implements ServerTls {
  readonly options: TlsOptions;
  readonly context: SecureContext;
  readonly clientAuthorities: SecureContext | undefined;
  /** The options for outgoing connections to other servers. */
  readonly clientOptions: DialOptions;
  private readonly authorities: readonly X509Certificate[];
  private readonly revoked: readonly { issuer: string; serials: ReadonlySet<string> }[];

  /** @throws Error, with etcd's message where it has one, if the settings are invalid or conflict
   *  @throws TlsFileError if a certificate, key or CRL cannot be used */
  constructor(
    /** What the rules were made from. An I/O thread makes its own from them. */
    readonly settings: TlsSettings,
    private readonly resolver: Resolver = SYSTEM_RESOLVER,
  ) {
    const { cert, key, ca, allowedCn = [], allowedHostnames = [] } = settings;
    if (allowedCn.length > 0 && allowedHostnames.length > 0) {
      const lists = `cn=${JSON.stringify(allowedCn)}, hostname=${JSON.stringify(allowedHostnames)}`;
      throw new Error(`AllowedCN and AllowedHostname are mutually exclusive (${lists})`);
    }
    this.revoked = (using("crl", settings.crl, revocationLists) ?? []).map(({ issuer, serials }) => ({
      issuer,
      serials: new Set(serials.map(firstSerial)),
    }));
    this.authorities = using("ca", ca, authoritiesIn) ?? [];
    const { cipherSuites = [], minVersion = "", maxVersion = "" } = settings;
    const suites = suiteOptions(cipherSuites, minVersion, maxVersion);
    const requestCert = settings.clientCertAuth === true || ca !== undefined;
    const own: SecureContextOptions = {
      ...suites,
      cert,
      key,
      ticketKeys: settings.ticketKeys,
      honorCipherOrder: true,
      sessionIdContext: SESSION_ID_CONTEXT,
      secureOptions: requestCert ? constants.SSL_OP_NO_TICKET : 0,
    };
    this.options = { ...own, ca, requestCert, rejectUnauthorized: requestCert };
    this.context = contextOf("cert", { ...own, ca: [] });
    this.clientAuthorities = requestCert ? contextOf("ca", { ...own, ...trustOptions(ca) }) : undefined;
    const isVerifying = settings.selfSigned !== true;
    this.clientOptions = {
      secureContext: contextOf(settings.clientCert === undefined ? "cert" : "clientCert", {
        ...suites,
        cert: settings.clientCert ?? cert,
        key: settings.clientKey ?? key,
        ...(isVerifying ? trustOptions(ca) : { ca: [] }),
      }),
      rejectUnauthorized: isVerifying,
      authorities: isVerifying && ca !== undefined ? () => this.authorities : undefined,
      checkServerIdentity: (host, certificate) =>
        serverNameFault(host, certificate) ??
        (this.allows(new X509Certificate(certificate.raw)) ? undefined : new Error(REJECTED)),
    };
  }

  check(socket: TLSSocket, fault?: string): string | undefined | Promise<string | undefined> {
    const certificate = socket.getPeerX509Certificate();
    // OpenSSL should already have failed the handshake if a required certificate is missing.
    if (certificate === undefined) return this.clientAuthorities === undefined ? undefined : NO_CERTIFICATE;
    const shown = certificatesOf(certificate);
    CHAINS.set(socket, shown);
    const isGood = fault === undefined || isGoodDespite(fault, shown, () => this.authorities, Usage.Client);
    if (!isGood) return explainTlsError({ code: fault })?.go ?? `${NOT_VERIFIED}: ${fault}`;
    if (!this.allows(certificate)) return REJECTED;
    if (this.settings.membersOnly === true && hasClientMark(certificate)) return MARKED_AS_CLIENT;
    const revocation = this.revocationOf(shown);
    if (revocation !== undefined) return revocation;
    noteCommonName(socket, commonNameIn(certificate));
    if (this.settings.checkAddress !== true || socket.remoteAddress === undefined) return undefined;
    return addressMismatch(certificate, socket.remoteAddress, this.resolver);
  }

  withdrawalOf(shown: readonly X509Certificate[]): string | undefined {
    // Without a CA file, the system's CAs are trusted, which are read only once.
    const isTrusted = this.settings.ca === undefined || leadsTo(shown, this.authorities);
    return isTrusted ? this.revocationOf(shown) : NO_LONGER_TRUSTED;
  }

  revocationOf(shown: readonly X509Certificate[]): string | undefined {
    // As in etcd, any list revokes the leaf. A CA is revoked only by its issuer, and a root not at all.
    const serial = shown.find((one, i) =>
      this.revoked.some(
        ({ issuer, serials }) =>
          serials.has(firstSerial(one.serialNumber)) &&
          (i === 0 || (one.subject !== one.issuer && issuerOf(one) === issuer)),
      ),
    )?.serialNumber;
    if (serial === undefined) return undefined;
    return `transport: certificate serial ${serial.toLowerCase()} revoked`;
  }

  /**
   * Whether this port trusts a CA that `other` trusts for its clients, or that CA's issuer, and accepts any
   * name.
   */
  acceptsClientsOf(other: TlsRules): boolean {
    const { cert, allowedCn = [], allowedHostnames = [] } = this.settings;
    if (cert === undefined || allowedCn.length + allowedHostnames.length > 0) return false;
    return other.authorities.some((theirs) =>
      this.authorities.some(
        (ours) => theirs.raw.equals(ours.raw) || (theirs.checkIssued(ours) && theirs.verify(ours.publicKey)),
      ),
    );
  }

  /** Whether the certificate has a name that the flags allow. */
  private allows(certificate: X509Certificate): boolean {
    const { allowedCn = [], allowedHostnames = [] } = this.settings;
    if (allowedCn.length > 0) return allowedCn.includes(commonNameIn(certificate));
    return allowedHostnames.length === 0 || allowedHostnames.some((host) => isValidFor(certificate, host));
  }
}

/** Maps OpenSSL's errors about a certificate and key pair to Go's messages. */
const PAIR_FAULTS: readonly (readonly [RegExp, string])[] = [
  [/key values mismatch|key type mismatch/i, "tls: private key does not match public key"],
  [/no start line/i, "tls: failed to find any PEM data in certificate or key input"],
];

/** Parses the content of an optional file, and attributes any error to that file. */
function using<T>(
  file: TlsFileError["file"],
  content: Buffer | undefined,
  read: (content: Buffer) => T,
): T | undefined {
  try {
    return content && read(content);
  } catch (error) {
    throw new TlsFileError(file, error);
  }
}

/** @param file the file to blame for an error; the others have already been used successfully */
function contextOf(file: TlsFileError["file"], options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    const text = errorText(error);
    const known = PAIR_FAULTS.find(([pattern]) => pattern.test(text));
    const reason = known?.[1] ?? `tls: the certificate or the key cannot be used: ${text}`;
    throw new TlsFileError(file, new Error(reason, { cause: error }));
  }
}
