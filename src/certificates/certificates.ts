// Loads the certificates of the client port or the peer port, from the configured files or from --auto-tls.
// All files, including CAs and revocation lists, are reloaded when they change, so a renewal needs no
// restart. Open connections are affected only if their certificate no longer authenticates.
//
// A renewal replaces the certificate and the key one after the other. Until they match again, the previous
// pair stays in use. CAs and revocation lists are reloaded independently, so that a broken certificate file
// cannot keep a stolen certificate trusted.

import { readFileSync, statSync } from "node:fs";
import { getCACertificates } from "node:tls";
import { errorCode, errorText, type Logger, neededPem, type PemKind, tidyPem } from "#base";
import {
  ConfigError,
  defaultConfig,
  type EtcdConfig,
  isSecure,
  parseMemberUrl,
  type TransportSecurity,
} from "#config";
import {
  checkTlsInternals,
  type DialOptions,
  OpenConnections,
  systemAuthorities,
  TlsFileError,
  TlsRules,
  type TlsSettings,
} from "#rpc";
import { type Expiry, expiryOf } from "./certificate-expiry.js";
import { selfSignedFiles } from "./self-signed.js";

/** How often the files are checked for changes. */
const POLL_MS = 1000;
const DAY_MS = 86_400_000;
/** A certificate that expires within this time causes a warning in the log once a day. */
const EXPIRY_WARNING_MS = 30 * DAY_MS;

/** The contents of the files, by field of `TlsSettings`. */
type Contents = Pick<TlsSettings, "cert" | "key" | "clientCert" | "clientKey" | "ca" | "crl">;

/** A group of files that are reloaded together or not at all. */
interface Part {
  readonly fields: readonly (keyof Contents)[];
  /** The `stateOf` the files when they were last loaded. */
  seen: string;
  /** The error of the last failed reload, so that it is logged only once. */
  failure: string;
}

/** The client certificate may share the server's key, so both pairs are in one group. */
const PARTS: readonly Part["fields"][] = [["cert", "key", "clientCert", "clientKey"], ["ca"], ["crl"]];

/** What each file must contain. A revocation list has no entry, because it may be in DER. */
const KINDS: Readonly<Record<keyof Contents, PemKind | undefined>> = {
  cert: "CERTIFICATE",
  key: "PRIVATE KEY",
  clientCert: "CERTIFICATE",
  clientKey: "PRIVATE KEY",
  ca: "CERTIFICATE",
  crl: undefined,
};

/** The certificates of one kind of listener, which are reloaded when their files change. */
export class Certificates {
  private readonly listeners = new Set<(rules: TlsRules) => void>();
  private readonly timer: NodeJS.Timeout;
  /** "" for a file that is not given. */
  private readonly files: Readonly<Record<keyof Contents, string>>;
  private readonly parts: readonly Part[];
  private contents: Contents;
  /** The current rules. Listeners that are already open get new ones through `onChange`. */
  rules: TlsRules;
  /** A member receives Raft messages, and sends them, over the connections that it has opened too. */
  private readonly outgoing = new OpenConnections(
    (shown) => this.rules.withdrawalOf(shown),
    (socket, reason) => socket.destroy(new Error(reason)),
  );
  private warnedAt = 0;
  /** The result of `optionsForMembers`, and the contents from which it was made. */
  private forMembers: { own: Contents; peers: Contents | undefined; options: DialOptions } | undefined;
  /** When the loaded certificates expire. */
  expiry: Expiry;

  /**
   * Reads the files of `security`.
   * @param settings the settings that do not come from files
   * @param isVerified false if nothing checks the certificate, so that its expiry has no effect
   * @throws ConfigError naming the file that cannot be used
   */
  constructor(
    private readonly security: TransportSecurity,
    private readonly settings: Omit<TlsSettings, "cert" | "key">,
    private readonly logger: Logger,
    /** Whether anything checks the certificate. If nothing does, its expiry has no effect. */
    readonly isVerified = true,
  ) {
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile } = security;
    this.files = {
      cert: certFile,
      key: keyFile,
      clientCert: clientCertFile,
      clientKey: clientKeyFile,
      ca: trustedCaFile,
      crl: crlFile,
    };
    this.parts = PARTS.map((fields) => ({ fields, seen: this.stateOf(fields), failure: "" }));
    this.contents = this.read(PARTS.flat());
    this.rules = this.rulesOf(this.contents);
    this.expiry = expiryOf(this.contents);
    this.warnOfExpiry();
    this.timer = setInterval(() => this.poll(), POLL_MS).unref();
  }

  /** The options for outgoing connections to other servers. */
  get clientOptions(): DialOptions {
    const { rules } = this;
    if (this.settings.selfSigned) return rules.clientOptions;
    return {
      ...rules.clientOptions,
      onVerified: (socket, shown) => {
        // OpenSSL has not seen the CRL, nor files that have changed during the handshake.
        const reason = rules === this.rules ? rules.revocationOf(shown) : this.rules.withdrawalOf(shown);
        if (reason === undefined) this.outgoing.add(socket, shown);
        else socket.destroy(new Error(reason));
      },
    };
  }

  /**
   * The options for connections to the client ports of other members. --trusted-ca-file would demand client
   * certificates, so a member may lack it. These options therefore also trust its own chain, and the peers' CAs.
   */
  optionsForMembers(peerCertificates: Certificates | undefined): DialOptions {
    const [own, peers] = [this.contents, peerCertificates?.contents];
    if (this.forMembers?.own !== own || this.forMembers.peers !== peers) {
      const trusted = [own.ca ?? systemAuthorities() ?? getCACertificates(), own.cert ?? [], peers?.ca ?? []];
      const { clientOptions } = this.rulesOf({ ...own, ca: Buffer.from(trusted.flat().join("\n")) });
      this.forMembers = { own, peers, options: clientOptions };
    }
    return this.forMembers.options;
  }

  /** When the server's certificate expires, in milliseconds since the Unix epoch. */
  get expiresAt(): number {
    return this.expiry.certificate ?? Number.POSITIVE_INFINITY;
  }

  /** Calls back with the new rules whenever the files have changed. */
  onChange(listener: (rules: TlsRules) => void): void {
    this.listeners.add(listener);
  }

  /** Stops checking the files for changes. */
  close(): void {
    clearInterval(this.timer);
  }

  private poll(): void {
    const before = this.rules;
    for (const part of this.parts) this.reload(part);
    if (this.rules !== before) {
      this.warnedAt = 0;
      this.logger.info("read changed certificates", { "cert-file": this.security.certFile });
      for (const listener of this.listeners) listener(this.rules);
      void this.outgoing.review();
    }
    this.warnOfExpiry();
  }

  /** Loads the files if they have changed. A failure is retried at the next poll, because its cause may be
   *  something other than their contents. */
  private reload(part: Part): void {
    const state = this.stateOf(part.fields);
    if (state === part.seen) return;
    try {
      const contents = { ...this.contents, ...this.read(part.fields) };
      this.rules = this.rulesOf(contents);
      this.contents = contents;
      this.expiry = expiryOf(contents);
      part.seen = state;
      part.failure = "";
    } catch (error) {
      const failure = errorText(error);
      if (failure === part.failure) return;
      part.failure = failure;
      this.logger.warn("failed to read changed certificates; the old ones stay in use", {
        "cert-file": this.security.certFile,
        error: failure,
      });
    }
  }

  /** Returns a string that changes when any of the files does. */
  private stateOf(fields: Part["fields"]): string {
    return fields.map((field) => stateOf(this.files[field])).join();
  }

  private read(fields: Part["fields"]): Contents {
    const given = fields.filter((field) => this.files[field] !== "");
    return Object.fromEntries(given.map((field) => [field, readPem(this.files[field], KINDS[field])]));
  }

  private rulesOf(contents: Contents): TlsRules {
    try {
      return new TlsRules({ ...this.settings, ...contents });
    } catch (error) {
      if (!(error instanceof TlsFileError)) throw error;
      throw new ConfigError(`${error.message} (${this.filesOf(error.file)})`);
    }
  }

  private filesOf(part: TlsFileError["file"]): string {
    const { cert, key, clientCert, clientKey } = this.files;
    if (part === "ca" || part === "crl") return this.files[part];
    return (part === "cert" ? [cert, key] : [clientCert, clientKey || key]).join(", ");
  }

  private warnOfExpiry(): void {
    const now = Date.now();
    if (!this.isVerified || now - this.warnedAt < DAY_MS) return;
    this.warnedAt = now;
    const { certFile, clientCertFile } = this.security;
    const { certificate, clientCertificate } = this.expiry;
    this.warnIfOld("the server's certificate", certFile, certificate, now);
    this.warnIfOld("the certificate for other servers", clientCertFile, clientCertificate, now);
  }

  private warnIfOld(what: string, file: string, endsAt: number | undefined, now: number): void {
    if (endsAt === undefined || endsAt - now > EXPIRY_WARNING_MS) return;
    this.logger.warn(`${what} ${endsAt <= now ? "has expired" : "expires soon"}`, {
      "cert-file": file,
      "valid-until": new Date(endsAt).toISOString(),
      remedy: this.settings.selfSigned
        ? "delete the file, and restart this process"
        : "renew the certificate and overwrite the file; no restart is needed",
    });
  }
}

/** Returns a string that changes when the file does. If `stat` fails, the subsequent read reports why. */
function stateOf(file: string): string {
  if (file === "") return "";
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(file);
    return `${ino}:${size}:${mtimeMs}:${ctimeMs}`;
  } catch (error) {
    return errorCode(error) ?? "";
  }
}

/**
 * Reads a certificate, key or revocation list.
 * @param kind undefined for a file that need not be PEM
 * @throws ConfigError that names the file
 */
export function readPem(file: string, kind: PemKind | undefined): Buffer {
  try {
    const content = readFileSync(file);
    return kind === undefined ? tidyPem(content) : neededPem(content, file, kind);
  } catch (error) {
    throw new ConfigError(errorText(error, file));
  }
}

let withoutFiles: DialOptions | undefined;

/** The options for outgoing connections. A server without certificate files trusts the system's CAs. */
export function dialOptionsOf(certificates: Certificates | undefined): DialOptions {
  if (certificates !== undefined) return certificates.clientOptions;
  withoutFiles ??= new TlsRules({}).clientOptions;
  return withoutFiles;
}

/** A server's certificates, or undefined for a side that has none. `peers` may consist of CAs only. */
export interface ServerCertificates {
  readonly clients: Certificates | undefined;
  readonly peers: Certificates | undefined;
}

type CertificateConfig = Pick<
  EtcdConfig,
  | ("name" | "dataDir" | "clientTls" | "peerTls" | "listenClientUrls" | "listenPeerUrls")
  | ("listenClientHttpUrls" | "listenMetricsUrls")
  | ("cipherSuites" | "tlsMinVersion" | "tlsMaxVersion" | "selfSignedCertValidityYears")
>;

/**
 * Loads the configured certificates, or creates those of --auto-tls and --peer-auto-tls. As in etcd, the
 * client port's files are ignored if no listener uses TLS. The peer files are always loaded, because outgoing
 * connections need them too.
 * @throws Error if mTLS is configured and this version of Node cannot verify client certificates
 */
export async function loadCertificates(
  config: CertificateConfig,
  logger: Logger,
): Promise<ServerCertificates> {
  const { clientTls, peerTls, listenClientUrls, listenPeerUrls } = config;
  const urls = [...listenClientUrls, ...config.listenClientHttpUrls, ...config.listenMetricsUrls];
  const isUsed = urls.some((url) => isSecure(parseMemberUrl(url)));
  if (!isUsed && clientTls.certFile !== "" && clientTls.keyFile !== "")
    logger.warn("scheme is http or unix while key and cert files are present; ignoring key and cert files");
  const clients = isUsed ? await load(config, clientTls, "client", listenClientUrls, logger) : undefined;
  let peers: Certificates | undefined;
  try {
    peers = await load(config, peerTls, "peer", listenPeerUrls, logger);
    const usesMutualTls = [clients, peers].some((side) => side?.rules.clientAuthorities !== undefined);
    if (usesMutualTls) await checkTlsInternals(logger);
    return { clients, peers };
  } catch (error) {
    closeCertificates({ clients, peers });
    throw error;
  }
}

export function closeCertificates({ clients, peers }: ServerCertificates): void {
  clients?.close();
  peers?.close();
}

async function load(
  config: CertificateConfig,
  given: TransportSecurity,
  kind: "client" | "peer",
  urls: readonly string[],
  logger: Logger,
): Promise<Certificates | undefined> {
  const isGiven = given.certFile !== "" && given.keyFile !== "";
  if (!isGiven && !given.autoTls) return kind === "peer" ? onlyTrustedCas(given, logger) : undefined;
  const security = isGiven || kind === "client" ? given : withoutChecks(given, logger);
  const { certFile, keyFile } = isGiven ? security : await selfSignedFiles(config, kind, urls, logger);
  const settings = {
    clientCertAuth: security.clientCertAuth,
    allowedCn: security.allowedCn,
    allowedHostnames: security.allowedHostnames,
    checkAddress: kind === "peer" && !security.skipClientSanVerification && security.trustedCaFile !== "",
    // With either flag, the operator may have given the members certificates that were issued as clients'.
    membersOnly: kind === "peer" && security.clientCertFile === "" && security.allowedCn.length === 0,
    selfSigned: !isGiven,
    cipherSuites: config.cipherSuites,
    minVersion: config.tlsMinVersion,
    maxVersion: config.tlsMaxVersion,
  };
  return new Certificates({ ...security, certFile, keyFile }, settings, logger, isGiven || kind === "client");
}

/** A member without a peer certificate serves no TLS, but still verifies the members that do. */
function onlyTrustedCas({ trustedCaFile }: TransportSecurity, logger: Logger): Certificates | undefined {
  if (trustedCaFile === "") return undefined;
  return new Certificates({ ...defaultConfig().peerTls, trustedCaFile }, {}, logger);
}

/** With --peer-auto-tls every member's certificate is self-signed, so it cannot be verified. */
function withoutChecks(security: TransportSecurity, logger: Logger): TransportSecurity {
  const { clientCertAuth, trustedCaFile, crlFile, allowedCn, allowedHostnames } = security;
  const isChecking = clientCertAuth || trustedCaFile !== "" || crlFile !== "";
  if (isChecking || allowedCn.length + allowedHostnames.length > 0) {
    logger.warn("with --peer-auto-tls the certificates of other members are not checked", {
      remedy: "set --peer-cert-file and --peer-key-file, or remove the flags that request verification",
    });
  }
  const none = { clientCertFile: "", clientKeyFile: "", trustedCaFile: "", crlFile: "" };
  return { ...security, ...none, clientCertAuth: false, allowedCn: [], allowedHostnames: [] };
}
