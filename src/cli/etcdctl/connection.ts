// Turns etcdctl's global flags into a client configuration: endpoints, DNS discovery, TLS, credentials and
// timeouts. The flags are checked in the same order as in etcd, so that a command line with two mistakes
// reports the same one.

import { badArgs, ExitCode, errorText, orExit } from "#base";
import {
  type ClientConfig,
  dialTimeoutOfFlag,
  discoverEndpoints,
  keepaliveOfFlag,
  rpcConnector,
} from "#client";
import { renewedCertificates } from "../command/client-certificates.js";
import type { FlagValues } from "../flags/index.js";
import type { Host } from "./host.js";
import { withOnlyEndpoint } from "./only-endpoint.js";
import { reportingRejections } from "./rejected-certificates.js";

/**
 * Resolves the endpoints, reads the certificates, and prompts for a missing password.
 * @throws ExitError if the flags contradict each other, or a file cannot be read
 */
export async function connectionOf(flags: FlagValues, host: Host): Promise<ClientConfig> {
  const endpoints = withOnlyEndpoint(flags, await endpointsOf(flags, host));
  const positive = (name: string): number | undefined => Math.max(0, flags.number(name)) || undefined;
  const tls = globalTls(flags, host);
  const token = flags.text("auth-jwt-token");
  return {
    endpoints,
    tls,
    ...(token === ""
      ? await credentialsOf(host, flags.text("user"), flags.text("password"), "Password: ")
      : { token }),
    dialTimeoutMs: dialTimeoutOfFlag(flags.ms("dial-timeout")),
    keepaliveMs: keepaliveOfFlag(flags.ms("keepalive-time")),
    keepaliveTimeoutMs: flags.ms("keepalive-timeout"),
    // As with etcd's tool, a command for one endpoint uses one connection, and only the flags limit its wait.
    silentAfterMs: endpoints.length === 1 ? 0 : undefined,
    maxSendBytes: positive("max-request-bytes"),
    maxReceiveBytes: positive("max-recv-bytes"),
    connector: reportingRejections(host.connector ?? rpcConnector(), (endpoint, { detail }) => {
      const fields = { peer: endpoint, error: detail };
      host.streams.err(logLine("warn", "TLS certificate was rejected; retrying", fields));
    }),
    onAttemptFailed: ({ endpoint, method, attempt, status }) => {
      const fields = { target: endpoints.join(","), peer: endpoint, method, attempt, error: status };
      host.streams.err(logLine("warn", "retrying of unary invoker failed", fields));
    },
  };
}

/** Returns the endpoints that `--discovery-srv` finds in DNS, or else those of `--endpoints`. */
async function endpointsOf(flags: FlagValues, host: Host): Promise<readonly string[]> {
  const domain = flags.text("discovery-srv");
  if (domain !== "") {
    const found = await discoveredUrls(domain, flags.text("discovery-srv-name"));
    if (flags.bool("insecure-discovery") && found.length > 0) return found;
    const isSecure = (endpoint: string): boolean => !endpoint.startsWith("http://");
    for (const endpoint of found.filter((one) => !isSecure(one))) {
      host.streams.err(`ignoring discovered insecure endpoint ${JSON.stringify(endpoint)}\n`);
    }
    if (found.some(isSecure)) return found.filter(isSecure);
  }
  return flags.list("endpoints");
}

/** Returns the discovered URLs in order of preference. */
async function discoveredUrls(domain: string, serviceName: string): Promise<string[]> {
  const found = await orExit(ExitCode.Error, () => discoverEndpoints(domain, { serviceName }));
  found.sort((a, b) => a.priority - b.priority || b.weight - a.weight);
  return found.map(({ scheme, host, port }) => `${scheme}://${host}:${port}`);
}

function globalTls(flags: FlagValues, host: Host): ClientConfig["tls"] {
  for (const name of ["cert", "key", "cacert"]) {
    if (flags.has(name) && flags.text(name) === "")
      throw badArgs(`empty string is passed to --${name} option`);
  }
  return tlsOf(host, {
    cert: flags.text("cert"),
    key: flags.text("key"),
    ca: flags.text("cacert"),
    isInsecure: flags.bool("insecure-transport"),
    insecureSkipVerify: flags.bool("insecure-skip-tls-verify"),
    // SRV records are not authenticated, so secure discovery requires a certificate for the domain itself.
    serverName: flags.bool("insecure-discovery") ? "" : flags.text("discovery-srv"),
  });
}

/** The values of the TLS flags. A file that was not given is "". */
interface TlsFlags {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  /** Disables TLS, unless another flag requires it. */
  readonly isInsecure: boolean;
  readonly insecureSkipVerify?: boolean;
  readonly serverName?: string;
}

/** Returns undefined if TLS is not configured, in which case only https endpoints are encrypted. */
export function tlsOf(host: Host, wanted: TlsFlags): ClientConfig["tls"] {
  const { cert, key, ca, isInsecure, insecureSkipVerify = false, serverName = "" } = wanted;
  const isWanted = [cert, key, ca, serverName].some((text) => text !== "");
  if (!isWanted && !insecureSkipVerify && isInsecure) return undefined;
  if ((cert === "") !== (key === "")) {
    throw badArgs(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  }
  const certificates = renewedCertificates({ ca, cert, key }, (error) =>
    host.streams.err(
      logLine("warn", "failed to read changed certificates; the old ones stay in use", { error }),
    ),
  );
  try {
    certificates();
  } catch (error) {
    throw badArgs(errorText(error));
  }
  return { certificates, serverName: serverName || undefined, insecureSkipVerify };
}

/** Splits `user:password`, and prompts for the password if a user is given without one. */
export async function credentialsOf(
  host: Host,
  user: string,
  password: string,
  prompt: string,
): Promise<Pick<ClientConfig, "username" | "password">> {
  if (user === "") return {};
  const colon = password === "" ? user.indexOf(":") : -1;
  const username = colon < 0 ? user : user.slice(0, colon);
  let secret = colon < 0 ? password : user.slice(colon + 1);
  if (secret === "" && colon < 0) {
    const { askPassword } = await import("./password.js");
    secret = await askPassword(host, prompt);
  }
  // Like etcd's client, do not log in without a password. The user may be identified by a certificate
  // instead.
  return username === "" || secret === "" ? {} : { username, password: secret };
}

/** Formats a line for standard error like those of etcd's client logger. */
export function logLine(
  level: "warn" | "fatal",
  message: string,
  fields: Readonly<Record<string, unknown>>,
): string {
  const entry = { level, ts: new Date().toISOString(), logger: "etcd-client", msg: message, ...fields };
  return `${JSON.stringify(entry)}\n`;
}
