// The command `etcd grpc-proxy start`, which runs a proxy that serves many gRPC clients over a few
// connections to the cluster. This file turns its flags into options and loads its certificates; the proxy
// itself is in #proxy.

import { X509Certificate } from "node:crypto";
import { ExitCode, ExitError, type Logger, orExit } from "#base";
import { type Certificates, loadCertificates } from "#certificates";
import { type ClientConfig, keepaliveOfFlag } from "#client";
import { defaultConfig } from "#embed";
import { discoveredMembers, type GrpcProxyOptions, startGrpcProxy } from "#proxy";
import { renewedCertificates } from "../../command/client-certificates.js";
import type { CommandBody } from "../../command/command.js";
import { type Flag, type FlagValues, flag, SECOND } from "../../flags/index.js";
import { createProcessLogger } from "../process-logger.js";
import { COMMON_FLAGS, discoveryOf } from "./gateway.js";

const CONNECT_MS = 5000;

// biome-ignore format: a table, one flag a line
const FLAGS: readonly Flag[] = [
  flag("advertise-client-url", "127.0.0.1:23790", "address at which clients reach the proxy, which member lists return (empty: list the real members)"),
  flag("auto-tls", false, "serve TLS with a self-signed certificate"),
  flag("cacert", "", "file with the CAs that sign the members' certificates"),
  flag("cert", "", "file with the client certificate to present to the members; it must have no common name"),
  flag("cert-file", "", "file with the server certificate to present to clients"),
  flag("client-crl-file", "", "file with a revocation list (CRL) for the certificates of the proxy's clients"),
  flag("data-dir", "default.proxy", "where --auto-tls keeps its certificate"),
  flag("debug", false, "also log messages of the level debug"),
  flag("dial-keepalive-time", 0, "ping a member after this long without data from it; at least 10s is used (0: never)", { type: "duration" }),
  flag("dial-keepalive-timeout", 20 * SECOND, "close a connection to a member whose ping gets no response within this time", { type: "duration" }),
  flag("enable-pprof", false, "accepted for compatibility, but has no effect"),
  flag("endpoints-auto-sync-interval", 0, "how often to replace the endpoints with the members' client URLs (0: never)", { type: "duration" }),
  flag("experimental-enable-grpc-logging", false, "accepted for compatibility, but has no effect"),
  flag("experimental-leasing-prefix", "", "not supported: the proxy does not start if this is set"),
  flag("experimental-serializable-ordering", false, "not supported: the proxy does not start if this is set"),
  flag("grpc-keepalive-interval", 7200 * SECOND, "time between the proxy's pings to a client (0: no pings)", { type: "duration" }),
  flag("grpc-keepalive-min-time", 5 * SECOND, "disconnect a client that keeps pinging at shorter intervals than this", { type: "duration" }),
  flag("grpc-keepalive-timeout", 20 * SECOND, "disconnect a client that does not respond to a ping within this time (0: no pings)", { type: "duration" }),
  flag("insecure-skip-tls-verify", false, "trust any server certificate, which lets anyone impersonate a member"),
  flag("key", "", "file with the private key of --cert"),
  flag("key-file", "", "file with the private key of --cert-file"),
  flag("listen-cipher-suites", [], "TLS cipher suites that clients may use, by Go's names (default: those of Node)"),
  flag("max-concurrent-streams", 0xffffffff, "limit on the open calls of one client connection", { type: "uint32" }),
  flag("max-recv-bytes", 0x7fffffff, "size of the largest response to accept from a member"),
  flag("max-send-bytes", 1_572_864, "size of the largest request to send to a member"),
  flag("metrics-addr", "", "a second address that serves /metrics and /health"),
  flag("namespace", "", "store the clients' keys under this prefix, which they do not see; the Lock and Election services stay outside it"),
  flag("permit-without-stream", false, "accepted for compatibility, but has no effect"),
  flag("resolver-prefix", "", "register under this key prefix, so that member lists return all proxies that do; needs --resolver-ttl"),
  flag("resolver-ttl", 0, "seconds for which a failed proxy stays registered under --resolver-prefix"),
  flag("self-signed-cert-validity", 1, "years until the certificate of --auto-tls expires", { type: "uint" }),
  flag("tls-max-version", "", "newest protocol that clients may use: TLS1.2 or TLS1.3 (default: no limit)"),
  flag("tls-min-version", "TLS1.2", "oldest protocol that clients may use: TLS1.2 or TLS1.3"),
  flag("trusted-ca-file", "", "file with the CAs that sign client certificates; every client must then present one"),
];

/** Unsupported flags that would change what clients read. Any value other than the default is rejected. */
const UNSUPPORTED = ["experimental-leasing-prefix", "experimental-serializable-ordering"];
/** Flags that are accepted with a warning, because clients cannot notice that they have no effect. */
const WITHOUT_EFFECT = ["enable-pprof", "experimental-enable-grpc-logging", "permit-without-stream"];

export const GRPC_PROXY: CommandBody<FlagValues> = {
  flags: [...COMMON_FLAGS, ...FLAGS],
  run: async (flags): Promise<undefined> => {
    const isSet = (name: string): boolean => flags.value(name) !== flags.flag(name).default;
    const rejected = UNSUPPORTED.find(isSet);
    if (rejected !== undefined) {
      throw new ExitError(ExitCode.Error, `--${rejected} is not supported by this version`);
    }
    const logLevel = flags.bool("debug") ? "debug" : "info";
    const logger = createProcessLogger({ ...defaultConfig(), logLevel });
    for (const name of WITHOUT_EFFECT.filter(isSet)) logger.warn("this flag has no effect", { flag: name });
    await orExit(ExitCode.Error, async () => {
      const certificates = await listenerCertificates(flags, logger);
      const proxy = await startGrpcProxy({ ...(await optionsOf(flags, logger)), tls: certificates?.rules });
      certificates?.onChange((rules) => proxy.setTls(rules));
    });
  },
};

async function optionsOf(flags: FlagValues, logger: Logger): Promise<GrpcProxyOptions> {
  const metricsAddress = flags.text("metrics-addr");
  return {
    client: await clientOf(flags, logger),
    listenAddress: flags.text("listen-addr"),
    logger,
    metricsAddress: metricsAddress === "" ? undefined : metricsAddress,
    advertiseClientUrl: flags.text("advertise-client-url"),
    resolverPrefix: flags.text("resolver-prefix"),
    resolverTtl: flags.number("resolver-ttl"),
    namespace: flags.text("namespace"),
    server: {
      maxConcurrentStreams: flags.number("max-concurrent-streams"),
      keepaliveMinTimeMs: flags.ms("grpc-keepalive-min-time"),
      keepaliveIntervalMs: flags.ms("grpc-keepalive-interval"),
      keepaliveTimeoutMs: flags.ms("grpc-keepalive-timeout"),
    },
  };
}

async function clientOf(flags: FlagValues, logger: Logger): Promise<ClientConfig> {
  const paths = { ca: flags.text("cacert"), cert: flags.text("cert"), key: flags.text("key") };
  const certificates = renewedCertificates(
    paths,
    (error) =>
      logger.warn("failed to read changed certificates; the old ones stay in use", { ...paths, error }),
    ({ cert }) => cert && rejectUser(new X509Certificate(cert), paths.cert),
  );
  const { ca } = certificates();
  const insecureSkipVerify = flags.bool("insecure-skip-tls-verify");
  const isSecure = insecureSkipVerify || Object.values(paths).some((path) => path !== "");
  const unlessZero = (ms: number): number | undefined => (ms > 0 ? ms : undefined);
  const discovered = await discoveredMembers(discoveryOf(flags, ca), logger);
  const endpoints =
    discovered?.map(({ scheme, host, port }) => `${scheme}://${host}:${port}`) ?? flags.list("endpoints");
  const autoSyncMs = unlessZero(flags.ms("endpoints-auto-sync-interval"));
  return {
    endpoints,
    tls: isSecure ? { certificates, insecureSkipVerify } : undefined,
    dialTimeoutMs: CONNECT_MS,
    autoSyncMs,
    // As with etcd's proxy, only the keepalive flags end the connection to a sole endpoint.
    silentAfterMs: endpoints.length === 1 && autoSyncMs === undefined ? 0 : undefined,
    keepaliveMs: keepaliveOfFlag(flags.ms("dial-keepalive-time")),
    keepaliveTimeoutMs: unlessZero(flags.ms("dial-keepalive-timeout")),
    maxSendBytes: unlessZero(flags.number("max-send-bytes")),
    maxReceiveBytes: unlessZero(flags.number("max-recv-bytes")),
  };
}

/**
 * The cluster treats a certificate's common name as a user, so every proxied call without a token would get
 * that user's permissions.
 */
function rejectUser(certificate: X509Certificate, file: string): void {
  const name = [certificate.toLegacyObject().subject.CN ?? ""].flat().join();
  if (name === "") return;
  const remedy =
    "every client of the proxy would be this user; pass a certificate without a common name to --cert: 'etcdctl certificates client proxy --anonymous' creates one";
  throw new Error(`cert has non empty Common Name (${name}): ${file}: ${remedy}`);
}

/** Loads the certificates that the proxy presents to its clients. With --auto-tls they are self-signed. */
async function listenerCertificates(flags: FlagValues, logger: Logger): Promise<Certificates | undefined> {
  const config = defaultConfig();
  config.dataDir = flags.text("data-dir");
  config.listenClientUrls = [`https://${flags.text("listen-addr")}`];
  config.selfSignedCertValidityYears = flags.number("self-signed-cert-validity");
  config.cipherSuites = [...flags.list("listen-cipher-suites")];
  config.tlsMinVersion = flags.text("tls-min-version");
  config.tlsMaxVersion = flags.text("tls-max-version");
  config.clientTls.certFile = flags.text("cert-file");
  config.clientTls.keyFile = flags.text("key-file");
  config.clientTls.trustedCaFile = flags.text("trusted-ca-file");
  config.clientTls.crlFile = flags.text("client-crl-file");
  config.clientTls.autoTls = flags.bool("auto-tls");
  if ((config.clientTls.certFile === "") !== (config.clientTls.keyFile === "")) {
    throw new Error("--cert-file and --key-file must both be given");
  }
  const { clients } = await loadCertificates(config, logger);
  return clients;
}
