// Explains why a connection attempt failed. Each socket or TLS error becomes two messages: `detail` is what
// etcd's Go client would log, for compatibility, and `reason` states the cause and the fix for the error that
// the application sees.

import { errorText } from "#base";
import { StatusCode } from "#proto";
import { explainTlsError, RpcStatusError, TLS_EXPECTED, type TlsFault } from "#rpc";
import { describeTarget } from "./endpoint.js";
import { CallFailure, type Target } from "./transport.js";

/** The suggested fix for each kind of TLS failure. */
const REMEDIES: Readonly<Record<NonNullable<TlsFault["kind"]>, string>> = {
  "unknown authority": "give its CA certificate as `tls.ca`",
  "wrong name": "`tls.serverName` sets the expected name",
  "not TLS": "use http:// or leave `tls` out",
  "certificate required": "give `tls.cert` and `tls.key`",
};

/** The fields that node:net and node:tls add to their errors. */
interface SocketError extends Error {
  readonly code?: string;
  /** One error per address, if the host has several. The first one is reported. */
  readonly errors?: readonly SocketError[];
}

interface Cause {
  /** The message that Go's dialer or TLS library would give. */
  readonly go: string;
  readonly reason: string;
  /** Whether the failure persists until the client's configuration is changed. */
  readonly isLasting?: boolean;
}

/** @param hasIdentity whether the client presented a certificate */
export function dialFailure(error: unknown, target: Target, hasIdentity: boolean): CallFailure {
  if (!(error instanceof RpcStatusError)) {
    const text = errorText(error);
    return new CallFailure(StatusCode.Unavailable, `connection error: ${text}`, true, text);
  }
  const reported = error.cause as SocketError | undefined;
  const socketError = reported?.errors?.[0] ?? reported;
  const cause =
    dialCause(socketError, target) ??
    tlsCause(socketError, hasIdentity) ??
    rejection(error) ??
    silentCause(error, target);
  if (cause === undefined) return new CallFailure(StatusCode.Unavailable, error.status.message, true);
  const detail = `connection error: desc = ${JSON.stringify(`transport: ${cause.go}`)}`;
  return new CallFailure(StatusCode.Unavailable, detail, true, cause.reason, cause.isLasting);
}

/** Go's message and our explanation for each system error code that means an unreachable address. */
const UNREACHED: Readonly<Record<string, readonly [go: string, reason: string]>> = {
  ECONNREFUSED: ["connect: connection refused", "connection refused; nothing listens there"],
  ENOENT: ["connect: no such file or directory", "there is no such socket file"],
  ENOTFOUND: ["lookup: no such host", "the host name is not known"],
  EAI_AGAIN: ["lookup: no such host", "the host name is not known"],
  EHOSTUNREACH: ["connect: no route to host", "there is no route to the host"],
  ENETUNREACH: ["connect: no route to host", "there is no route to the host"],
  ETIMEDOUT: ["i/o timeout", "the host did not respond"],
};

function dialCause(error: SocketError | undefined, target: Target): Cause | undefined {
  const [go, reason] = UNREACHED[error?.code ?? ""] ?? [];
  if (go === undefined || reason === undefined) return undefined;
  const network = target.kind === "unix" ? "unix" : "tcp";
  return { go: `Error while dialing: dial ${network} ${describeTarget(target)}: ${go}`, reason };
}

/** Recognizes a failed TLS negotiation or a rejected certificate. */
function tlsCause(error: SocketError | undefined, hasIdentity: boolean): Cause | undefined {
  const fault = explainTlsError(error);
  if (fault === undefined) return undefined;
  const isRejected = hasIdentity && fault.kind === "certificate required";
  const remedy = fault.kind && !isRejected ? REMEDIES[fault.kind] : undefined;
  return {
    go: `authentication handshake failed: ${fault.go}`,
    reason: remedy === undefined ? fault.reason : `${fault.reason}; ${remedy}`,
    isLasting: remedy !== undefined,
  };
}

/**
 * Recognizes a server that stated why it rejects the connection. A rejected certificate is not a permanent
 * failure, because the server's trusted CAs can change.
 */
function rejection({ status }: RpcStatusError): Cause | undefined {
  const text = /INADEQUATE_SECURITY: ([^"]+)/.exec(status.message)?.[1];
  if (text === undefined) return undefined;
  const go = `authentication handshake failed: ${text}`;
  return { go, reason: `refused by the server: ${text}`, isLasting: text === TLS_EXPECTED };
}

/** Recognizes a timeout, or a server that closed the connection without an explanation. */
function silentCause({ status }: RpcStatusError, target: Target): Cause | undefined {
  if (/timed out/.test(status.message)) {
    return {
      go: "Error while dialing: context deadline exceeded",
      reason: "no answer within the dial timeout",
    };
  }
  if (!/connection was closed|closed the connection|ECONNRESET|disconnected/.test(status.message))
    return undefined;
  const reason = target.tls
    ? "the server closed the connection during the TLS handshake; it may not speak TLS (http://)"
    : "the server closed the connection before it spoke HTTP/2; it may expect TLS (https://)";
  return { go: "authentication handshake failed: EOF", reason };
}
