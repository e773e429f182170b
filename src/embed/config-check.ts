// Validates a configuration before a member starts with it. Embedding applications and the command line share
// these rules. The checks run in etcd's order, so that both report the same error when there are several.

import { isIP } from "node:net";
import { resolve } from "node:path";
import { encodingOf, parseBucketUrl } from "#backup";
import { errorText, LOG_LEVELS } from "#base";
import {
  ALL_GATES,
  ConfigError,
  checkOwnUrls,
  type EtcdConfig,
  featureEnabled,
  isSecure,
  orConfigError,
  ownUrls,
  parseInitialCluster,
  parseMemberUrl,
  parsePrefixQuotas,
  type Tracing,
  type TransportSecurity,
  withDefaults,
  withoutUrlPassword,
} from "#config";
import { parseLimit } from "#fairness";
import { AUDIT_STREAMS, checkRotated, logFiles, parseCollector, parseRotation } from "#observability";
import { suiteOptions } from "#rpc";

const ELECTION_MS_MAX = 50_000;
/** A lower number was meant in another unit. */
const STATED_LIMIT_BYTES_MIN = 64 * 1024 * 1024;

/**
 * Checks a configuration as `Etcd.start` does, without starting a member.
 * @param given the configuration; omitted fields get their defaults
 * @throws ConfigError for the first rule that is violated
 */
export function checkConfig(given: Partial<EtcdConfig>): void {
  const config = withDefaults(given);
  checkLogging(config);
  for (const urls of [config.listenPeerUrls, config.listenClientUrls, config.listenClientHttpUrls])
    checkBindUrls(urls);
  checkBindUrls(config.listenMetricsUrls);
  checkAdvertised(config);
  checkTimes(config);
  demand(
    config.listenClientUrls.length === 0 || config.advertiseClientUrls.length > 0,
    "--advertise-client-urls is required when --listen-client-urls is set explicitly",
  );
  const mode: string = config.autoCompactionMode;
  demand(mode !== "", "undefined auto-compaction-mode");
  demand(mode === "periodic" || mode === "revision", `unknown auto-compaction-mode ${JSON.stringify(mode)}`);
  const { token, endpoints } = config.discovery;
  demand(
    (token === "") === (endpoints.length === 0),
    "both --discovery-token and --discovery-endpoints must be set",
  );
  checkTracing(config.tracing);
  checkFeatures(config);
  const { compactHashCheckTimeMs } = config;
  demand(
    compactHashCheckTimeMs > 0,
    `--compact-hash-check-time must be >0 (set to ${compactHashCheckTimeMs}ms)`,
  );
  demand(
    config.memoryLimitBytes === 0 || config.memoryLimitBytes >= STATED_LIMIT_BYTES_MIN,
    `--memory-limit-bytes is ${config.memoryLimitBytes}, in which no member fits; give the limit in bytes, such as 268435456 for 256 MiB`,
  );
  checkBackups(config);
  encodingOf(config);
  orConfigError(() => parsePrefixQuotas(config.prefixQuotas));
  for (const text of config.clientLimits)
    orConfigError(
      () => parseLimit(text),
      (error) => `invalid --client-limits ${JSON.stringify(text)}: ${errorText(error)}`,
    );
  demand(
    !config.enableConsole || config.enableGrpcGateway,
    "--enable-console needs --enable-grpc-gateway, from which the page gets its data",
  );
  const { cipherSuites, tlsMinVersion, tlsMaxVersion } = config;
  orConfigError(() => suiteOptions(cipherSuites, tlsMinVersion, tlsMaxVersion));
  checkSchemes(config);
  if (config.autoJoin) checkAutoJoin(config);
}

function demand(isRight: boolean, problem: string): void {
  if (!isRight) throw new ConfigError(problem);
}

/** Members are identified by the URLs in the list, so these are compared as written, without DNS lookups. */
function checkAutoJoin(config: EtcdConfig): void {
  demand(
    config.discovery.token === "" && config.discoverySrv === "",
    "--auto-join takes the members from --initial-cluster, so it cannot be combined with --discovery-token or --discovery-srv",
  );
  const listed = orConfigError(
    () => parseInitialCluster(config.initialCluster, config.name),
    (error) => `error setting up initial cluster: ${errorText(error)}`,
  );
  // A member that is leaving the cluster is not in its own list.
  if (!listed.has(config.name)) return;
  orConfigError(
    () => checkOwnUrls(config.name, ownUrls(config)),
    (error) =>
      `${errorText(error)}. With --auto-join, each member needs its own URLs, spelled the same in both flags`,
  );
}

function checkBackups(config: Required<EtcdConfig>): void {
  const { backupContinuous, backupDir, backupIntervalMs, backupKeep, backupUrl } = config;
  demand(backupUrl === "" || backupDir === "", "--backup-dir and --backup-url exclude each other");
  demand(
    backupUrl === "" || parseBucketUrl(backupUrl) !== undefined,
    `--backup-url must be s3://BUCKET/PREFIX, not ${JSON.stringify(withoutUrlPassword(backupUrl))}`,
  );
  demand(backupIntervalMs > 0, "--backup-interval must be longer than 0");
  demand(backupKeep >= 1, "--backup-keep must be at least 1");
  demand(
    !backupContinuous || backupDir !== "" || backupUrl !== "",
    "--backup-continuous needs a backup location: set --backup-dir or --backup-url",
  );
}

/** The messages are etcd's, including the typo. */
function checkTracing({ enabled, address, samplesPerMillion }: Tracing): void {
  if (!enabled) return;
  const rule = "distributed tracing configurition is not valid: (tracing sampling rate must be";
  demand(samplesPerMillion >= 0, `${rule} positive)`);
  demand(samplesPerMillion <= 1_000_000, `${rule} less than 1000000)`);
  parseCollector(address);
}

function checkLogging(config: EtcdConfig): void {
  const { enableLogRotation, logOutputs, logFormat, logLevel, logRotation } = config;
  demand(
    LOG_LEVELS.includes(logLevel),
    `unknown log level: ${logLevel}, supported values ${LOG_LEVELS.join(", ")}`,
  );
  demand(
    logOutputs.length <= 1 || !logOutputs.includes("default"),
    'multi logoutput for "default" is not supported yet',
  );
  demand(
    logFormat === "json" || logFormat === "console",
    `unknown log format: ${String(logFormat)}, supported values json, console`,
  );
  const { auditLog = "", auditLogReadPrefixes = [] } = config;
  const isAuditFile = auditLog !== "" && !AUDIT_STREAMS.has(auditLog);
  demand(
    auditLog !== "" || auditLogReadPrefixes.length === 0,
    "--audit-log-read-prefixes needs --audit-log, which names the file to write to",
  );
  demand(
    !isAuditFile || !logFiles(logOutputs).some((path) => resolve(path) === resolve(auditLog)),
    "--audit-log and --log-outputs name the same file; give the audit log a file of its own",
  );
  if (!enableLogRotation) return;
  if (!isAuditFile || logFiles(logOutputs).length > 0) checkRotated(logOutputs);
  parseRotation(logRotation);
}

function checkAdvertised(config: EtcdConfig): void {
  const { advertiseClientUrls, initialAdvertisePeerUrls, initialClusterState: state } = config;
  const given = (urls: readonly string[]): string => JSON.stringify(urls.join(","));
  const peer = emptyHostProblem(initialAdvertisePeerUrls);
  demand(
    peer === undefined,
    `--initial-advertise-peer-urls ${given(initialAdvertisePeerUrls)} must be "host:port" (${peer})`,
  );
  const client = emptyHostProblem(advertiseClientUrls);
  const forms = '"host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"';
  demand(
    client === undefined,
    `--advertise-client-urls ${given(advertiseClientUrls)} must be in the format ${forms} (${client})`,
  );
  demand(state === "new" || state === "existing", `unexpected clusterState ${JSON.stringify(state)}`);
}

function checkTimes({ heartbeatIntervalMs: heartbeat, electionTimeoutMs: election }: EtcdConfig): void {
  demand(heartbeat > 0, `--heartbeat-interval must be >0 (set to ${heartbeat}ms)`);
  demand(election > 0, `--election-timeout must be >0 (set to ${election}ms)`);
  demand(
    5 * heartbeat <= election,
    `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${heartbeat}ms]`,
  );
  demand(
    election <= ELECTION_MS_MAX,
    `--election-timeout[${election}ms] is too long, and should be set less than ${ELECTION_MS_MAX}ms`,
  );
}

function checkFeatures(config: EtcdConfig): void {
  for (const gate in config.featureGates) demand(gate in ALL_GATES, `unrecognized feature gate: ${gate}`);
  demand(
    !featureEnabled(config, "LeaseCheckpointPersist") || featureEnabled(config, "LeaseCheckpoint"),
    "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint",
  );
}

/** Checks that certificates are configured for every URL that uses TLS. */
function checkSchemes(config: EtcdConfig): void {
  for (const url of config.listenPeerUrls.map(parseMemberUrl)) {
    const address = url.path === "" ? `${url.host}:${url.port}` : url.path;
    demand(
      !isSecure(url) || hasCertificates(config.peerTls),
      `cannot listen on TLS for ${address}: KeyFile and CertFile are not presented`,
    );
  }
  if (hasCertificates(config.clientTls)) return;
  for (const url of [...config.listenClientUrls, ...config.listenClientHttpUrls].map(parseMemberUrl))
    demand(
      !isSecure(url),
      `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url.text} with HTTPS scheme`,
    );
  demand(
    !config.listenMetricsUrls.map(parseMemberUrl).some(isSecure),
    "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url",
  );
}

function hasCertificates({ certFile, keyFile, autoTls }: TransportSecurity): boolean {
  return autoTls || (certFile !== "" && keyFile !== "");
}

/**
 * Checks that a member can listen on these URLs.
 * @throws ConfigError unless every listen URL has an IP address, localhost or a Unix socket path
 */
export function checkBindUrls(urls: readonly string[]): void {
  for (const url of urls.map(parseMemberUrl)) {
    if (url.path !== "" || url.host === "localhost" || isIP(url.host) !== 0) continue;
    throw new ConfigError(`expected IP in URL for binding (${url.text})`);
  }
}

/** Returns an error message if an advertised URL has no host, and undefined otherwise. */
export function emptyHostProblem(urls: readonly string[]): string | undefined {
  const bad = urls.map(parseMemberUrl).find((url) => url.path === "" && url.host === "");
  return bad === undefined ? undefined : `unexpected empty host (${bad.text})`;
}
