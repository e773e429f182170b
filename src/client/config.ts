// The options of a client and of a single call, with their defaults and validation. Where etcd's Go client
// has a default, ours is the same: 100 attempts per read, a backoff of 25 ms with 10 % jitter, requests of up
// to 2 MiB and responses of up to 2 GiB.

import { splitAddresses } from "#base";
import { checkFunction, milliseconds, mustBe, rejectSecretText } from "./check.js";
import { withoutCredentials } from "./endpoint.js";
import type { HealthOptions } from "./health.js";
import { checkOptions, type OptionNames } from "./options.js";
import { rpcConnector } from "./rpc-transport.js";
import type { Connector, TlsOptions } from "./transport.js";
import { timerMs } from "./within.js";

/**
 * Go's gRPC never pings more often than this, whatever the flags say. etcd disconnects clients that ping too
 * often.
 */
const FLAG_KEEPALIVE_MS_MIN = 10_000;

/** Converts the value of a keepalive flag of etcd's commands to `keepaliveMs`. */
export function keepaliveOfFlag(ms: number): number {
  return ms > 0 ? Math.max(ms, FLAG_KEEPALIVE_MS_MIN) : 0;
}

/** The connect timeout that Go's gRPC applies when none is configured. */
const CONNECT_MS = 20_000;

/** Converts the value of a dial timeout flag of etcd's commands, where 0 means none, to `dialTimeoutMs`. */
export function dialTimeoutOfFlag(ms: number): number {
  return ms > 0 ? ms : CONNECT_MS;
}

/** The options of `new Client`. */
export interface ClientConfig {
  /** One or more `host:port` addresses or URLs. Calls go round-robin over the connected endpoints. */
  endpoints: readonly string[];
  /** TLS settings for https endpoints. If this is set, endpoints without a scheme also use TLS. */
  tls?: TlsOptions | undefined;
  /** The user to log in as. The client fetches a token, and refreshes it when the server rejects it. */
  username?: string | undefined;
  /** The password of `username`. */
  password?: string | undefined;
  /** A token to send with every call, for example a JWT. It replaces `username` and `password`. */
  token?: string | undefined;
  /**
   * Returns the current credentials, for those that are rotated at runtime, for example in a file or a vault.
   * The client calls it before its first request, and again whenever the cluster rejects the token. It
   * replaces `username`, `password` and `token`.
   */
  credentials?: (() => GivenCredentials | Promise<GivenCredentials>) | undefined;
  /** The timeout of one connection attempt. Default: 2 s. */
  dialTimeoutMs?: number | undefined;
  /**
   * How long a call without a deadline waits while no endpoint is reachable. It then fails with an error that
   * lists the endpoints and the causes. Default: 5 s. Infinity waits forever.
   */
  unreachableAfterMs?: number | undefined;
  /** The timeout of unary calls that do not set their own. Default: none. */
  callTimeoutMs?: number | undefined;
  /**
   * Sends a keepalive ping after a connection with calls in flight has been silent for this long. If this or
   * `keepaliveTimeoutMs` is set, they alone decide when a silent connection is closed. Default: 30 s; 0 disables
   * pings. By default, servers reject pings that are less than 5 s apart.
   */
  keepaliveMs?: number | undefined;
  /** Closes a connection if a ping is not acknowledged within this time. Default: 6 s. */
  keepaliveTimeoutMs?: number | undefined;
  /**
   * Fails over from a member that has not responded for this long, to another endpoint or to a new connection
   * to the same address, whichever passes a probe. New calls, watches and lease keep-alives go there, and reads
   * are also sent there. Writes keep waiting, because they may already have been applied. If the member does not
   * even acknowledge a ping, small writes without a timeout fail after five times this long, but not before 10 s.
   * Default: 2 s; 0 disables this.
   */
  silentAfterMs?: number | undefined;
  /** Refreshes the endpoints from the member list at this interval, as `sync` does once. Default: never. */
  autoSyncMs?: number | undefined;
  /** The maximum number of attempts per call. Default: 100. */
  maxUnaryRetries?: number | undefined;
  /** The backoff each time that a call has tried a majority of the endpoints. Default: 25 ms. */
  backoffWaitMs?: number | undefined;
  /** The fraction by which the backoff varies at random, from 0 to 1. Default: 0.1. */
  backoffJitter?: number | undefined;
  /** The maximum size of a request, in bytes. Default: 2 MiB. */
  maxSendBytes?: number | undefined;
  /** The maximum size of a response, in bytes. Default: 2^31 - 1. */
  maxReceiveBytes?: number | undefined;
  /** Called for every failed attempt, including those that are retried. */
  onAttemptFailed?: ((attempt: FailedAttempt) => void) | undefined;
  /** The transport that opens connections. Default: this package's own HTTP/2 implementation. */
  connector?: Connector | undefined;
}

/**
 * The client options with all endpoints in one string, separated by commas or newlines, as they come from an
 * environment variable.
 */
export interface ClientConfigWithText extends Omit<ClientConfig, "endpoints"> {
  /** The endpoints, separated by commas. */
  endpoints: string;
}

/** The result of the `credentials` option: a user name and password, or a token. */
export type GivenCredentials =
  | {
      /** The name of the etcd user. */
      readonly username: string;
      /** The user's password. */
      readonly password: string;
    }
  | {
      /** An authentication token that the application has obtained itself. */
      readonly token: string;
    };

/** One failed attempt of a call. */
export interface FailedAttempt {
  /** The gRPC method of the call, such as `/etcdserverpb.KV/Put`. */
  readonly method: string;
  /** The endpoint that was tried, or "" if none was reachable. */
  readonly endpoint: string;
  /** 0 for the first attempt. */
  readonly attempt: number;
  /** The gRPC status, formatted as `rpc error: code = X desc = Y`. */
  readonly status: string;
}

/** The options that every call accepts. */
export interface CallOptions {
  /** The timeout of the call, including all retries. Default: the client's `callTimeoutMs`. */
  timeoutMs?: number | undefined;
  /** Aborting this signal cancels the call. */
  signal?: AbortSignal | undefined;
  /** Fails immediately, instead of waiting, if the member has no leader. */
  requireLeader?: boolean | undefined;
  /** Sends the call to this endpoint only. Default: any endpoint. */
  endpoint?: string | undefined;
  /**
   * Marks a write as idempotent, so that the client retries it even if a lost connection leaves its outcome
   * unknown. An earlier attempt may then take effect last, even after a later write. Reads are always retried.
   */
  repeatable?: boolean | undefined;
  /**
   * gRPC metadata that replaces the client's own, for calls on behalf of another user. Without a `token`
   * entry, the call carries no token.
   */
  metadata?: Readonly<Record<string, string>> | undefined;
}

/** The names of the options that every call accepts. */
export const CALL_OPTIONS: OptionNames<CallOptions> = {
  timeoutMs: true,
  signal: true,
  requireLeader: true,
  endpoint: true,
  repeatable: true,
  metadata: true,
};

/** Every client option with its default. Undefined means that there is none. */
const DEFAULTS: { readonly [Name in keyof Required<ClientConfig>]: ClientConfig[Name] } = {
  endpoints: [],
  tls: undefined,
  username: undefined,
  password: undefined,
  token: undefined,
  credentials: undefined,
  dialTimeoutMs: 2000,
  unreachableAfterMs: 5000,
  callTimeoutMs: undefined,
  keepaliveMs: 30_000,
  keepaliveTimeoutMs: 6000,
  silentAfterMs: 2000,
  autoSyncMs: undefined,
  maxUnaryRetries: 100,
  backoffWaitMs: 25,
  backoffJitter: 0.1,
  maxSendBytes: 2 * 1024 * 1024,
  maxReceiveBytes: 0x7fffffff,
  onAttemptFailed: () => {},
  connector: rpcConnector(),
};

const TLS_OPTIONS: OptionNames<TlsOptions> = {
  ca: true,
  cert: true,
  key: true,
  certificates: true,
  passphrase: true,
  serverName: true,
  insecureSkipVerify: true,
  minVersion: true,
  maxVersion: true,
  ciphers: true,
};

type Optional = "tls" | "username" | "password" | "token" | "credentials" | "callTimeoutMs" | "autoSyncMs";

export type ResolvedConfig = {
  readonly [K in Exclude<keyof ClientConfig, Optional>]-?: Exclude<ClientConfig[K], undefined>;
} & Readonly<Pick<ClientConfig, Optional>> &
  HealthOptions;

export function resolveConfig(config: ClientConfig | ClientConfigWithText): ResolvedConfig {
  if (typeof config === "object") checkOptions(config, DEFAULTS, "a client");
  const endpoints = listedEndpoints(config?.endpoints);
  rejectSecretText(config.tls, "tls", "an object such as { ca, cert, key }");
  rejectSecretText(config.credentials, "credentials", "a function");
  if (config.tls !== undefined) checkOptions(config.tls, TLS_OPTIONS, "tls");
  if (config.credentials !== undefined) checkFunction(config.credentials, "credentials");
  const options = Object.entries(DEFAULTS).map(([name, fallback]) => [
    name,
    config[name as keyof ClientConfig] ?? fallback,
  ]);
  const resolved = Object.fromEntries(options) as ResolvedConfig;
  milliseconds(resolved.unreachableAfterMs, "unreachableAfterMs");
  return {
    ...resolved,
    endpoints,
    dialTimeoutMs: timerMs(resolved.dialTimeoutMs),
    keepaliveMs: timerMs(resolved.keepaliveMs),
    keepaliveTimeoutMs: timerMs(resolved.keepaliveTimeoutMs),
    silentAfterMs: timerMs(resolved.silentAfterMs),
    closesSilent: (config.keepaliveMs ?? config.keepaliveTimeoutMs ?? undefined) === undefined,
    autoSyncMs: resolved.autoSyncMs && timerMs(resolved.autoSyncMs),
  };
}

/**
 * Returns one string per endpoint. Any input string may itself be a list, as in an environment variable.
 * @throws if an endpoint is not a string, or if there is none
 */
export function listedEndpoints(endpoints: string | readonly string[]): string[] {
  const texts: readonly unknown[] = [endpoints].flat();
  if (!texts.every((text) => typeof text === "string")) {
    const i = texts.findIndex((text) => typeof text !== "string");
    throw Array.isArray(endpoints)
      ? mustBe(`endpoints[${i}]`, 'a string such as "127.0.0.1:2379"', texts[i])
      : mustBe("endpoints", 'a list such as ["127.0.0.1:2379"]', endpoints);
  }
  const listed = texts.map(withoutCredentials).flatMap(splitAddresses);
  if (listed.length === 0) throw new Error("etcdclient: no available endpoints");
  return listed;
}
