// The command `etcd grpc-proxy start`, which runs a proxy that serves many gRPC clients over a few
// connections to the cluster. This file turns its flags into options and loads its certificates; the proxy
// itself is in #proxy.

import { X509Certificate } from "node:crypto";
import type { Logger } from "#base";
import { type Certificates, loadCertificates } from "#certificates";
import { type ClientConfig, discoverEndpoints, keepaliveOfFlag, type Pem, verifiedEndpoints } from "#client";
import { defaultConfig } from "#embed";
import { type GrpcProxyOptions, startGrpcProxy } from "#proxy";
import { renewedCertificates } from "../../command/client-certificates.js";
import { type CommandBody, ExitCode, ExitError, orExit } from "../../command/command.js";
import { type Flag, type FlagValues, flag, SECOND } from "../../flags/index.js";
import { createProcessLogger } from "../process-logger.js";
import { COMMON_FLAGS, type ProxyContext } from "./gateway.js";

const CONNECT_MS = 5000;

// biome-ignore format: a table, one flag a line
const FLAGS: readonly Flag[] = [
  flag("advertise-client-url", "127.0.0.1:23790", "advertise address to register (must be reachable by client)"),
  flag("auto-tls", false, "proxy TLS using generated certificates"),
  flag("cacert", "", "verify certificates of TLS-enabled secure etcd servers using this CA bundle"),
  flag("cert", "", "identify secure connections with etcd servers using this TLS certificate file"),
  flag("cert-file", "", "identify secure connections to the proxy using this TLS certificate file"),
  flag("client-crl-file", "", "proxy client certificate revocation list file."),
  flag("data-dir", "default.proxy", "Data directory for persistent data"),
  flag("debug", false, "Enable debug-level logging for grpc-proxy."),
  flag("dial-keepalive-time", 0, "keepalive time for client(grpc-proxy) connections (default 0, disable).", { type: "duration" }),
  flag("dial-keepalive-timeout", 20 * SECOND, "keepalive timeout for client(grpc-proxy) connections (default 20s).", { type: "duration" }),
  flag("enable-pprof", false, 'Enable runtime profiling data via HTTP server. Address is at client URL + "/debug/pprof/"'),
  flag("endpoints-auto-sync-interval", 0, "etcd endpoints auto sync interval (disabled by default)", { type: "duration" }),
  flag("experimental-enable-grpc-logging", false, "logging all grpc requests and responses"),
  flag("experimental-leasing-prefix", "", "leasing metadata prefix for disconnected linearized reads."),
  flag("experimental-serializable-ordering", false, "Ensure serializable reads have monotonically increasing store revisions across endpoints."),
  flag("grpc-keepalive-interval", 7200 * SECOND, "Frequency duration of server-to-client ping to check if a connection is alive (0 to disable).", { type: "duration" }),
  flag("grpc-keepalive-min-time", 5 * SECOND, "Minimum interval duration that a client should wait before pinging proxy.", { type: "duration" }),
  flag("grpc-keepalive-timeout", 20 * SECOND, "Additional duration of wait before closing a non-responsive connection (0 to disable).", { type: "duration" }),
  flag("insecure-skip-tls-verify", false, "skip authentication of etcd server TLS certificates (CAUTION: this option should be enabled only for testing purposes)"),
  flag("key", "", "identify secure connections with etcd servers using this TLS key file"),
  flag("key-file", "", "identify secure connections to the proxy using this TLS key file"),
  flag("listen-cipher-suites", [], "Comma-separated list of supported TLS cipher suites between client/proxy (empty will be auto-populated by Go)."),
  flag("max-concurrent-streams", 0xffffffff, "Maximum concurrent streams that each client can open at a time.", { type: "uint32" }),
  flag("max-recv-bytes", 0x7fffffff, "message receive limits in bytes (default value is math.MaxInt32)"),
  flag("max-send-bytes", 1_572_864, "message send limits in bytes (default value is 1.5 MiB)"),
  flag("metrics-addr", "", "listen for endpoint /metrics requests on an additional interface"),
  flag("namespace", "", "string to prefix to all keys for namespacing requests"),
  flag("permit-without-stream", false, "Enable client(grpc-proxy) to send keepalive pings even with no active RPCs."),
  flag("resolver-prefix", "", "prefix to use for registering proxy (must be shared with other grpc-proxy members)"),
  flag("resolver-ttl", 0, "specify TTL, in seconds, when registering proxy endpoints"),
  flag("self-signed-cert-validity", 1, "The validity period of the proxy certificates, unit is year", { type: "uint" }),
  flag("tls-max-version", "", "Maximum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3 (empty defers to Go)."),
  flag("tls-min-version", "TLS1.2", "Minimum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3."),
  flag("trusted-ca-file", "", "verify certificates of TLS-enabled secure proxy using this CA bundle"),
];

/** Unsupported flags that would change what clients read. Any value other than the default is rejected. */
const UNSUPPORTED = ["experimental-leasing-prefix", "experimental-serializable-ordering"];
/** Flags that are accepted with a warning, because clients cannot notice that they have no effect. */
const WITHOUT_EFFECT = ["enable-pprof", "experimental-enable-grpc-logging", "permit-without-stream"];

export const GRPC_PROXY: CommandBody<ProxyContext> = {
  flags: [...COMMON_FLAGS, ...FLAGS],
  run: async ({ flags }): Promise<undefined> => {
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
  return {
    endpoints: await endpointsOf(flags, ca),
    tls: isSecure ? { certificates, insecureSkipVerify } : undefined,
    dialTimeoutMs: CONNECT_MS,
    autoSyncMs: unlessZero(flags.ms("endpoints-auto-sync-interval")),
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

async function endpointsOf(flags: FlagValues, ca: Pem | undefined): Promise<readonly string[]> {
  const domain = flags.text("discovery-srv");
  if (domain === "") return flags.list("endpoints");
  const found = await discoverEndpoints(domain, { serviceName: flags.text("discovery-srv-name") });
  const usable = flags.bool("insecure-discovery") ? found : await verifiedEndpoints(found, domain, ca);
  if (usable.length === 0) return flags.list("endpoints");
  return usable.map(({ scheme, host, port }) => `${scheme}://${host}:${port}`);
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
