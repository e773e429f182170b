// Decides what a failed request proves about the address that it was sent to. Every check that asks whether a
// member is running uses this, because a rejection is easily mistaken for an absence: a member that rejects our
// certificate gives no more of a usable response than one that is switched off, but may be part of a quorum.

import type { ClientRequest } from "node:http";
import { errorCode } from "#base";
import { explainTlsError } from "../tls/tls-errors.js";

/**
 *   running   A process has sent something, such as an HTTP status, a TLS alert or a certificate.
 *   absent    The machine has refused the connection, or the host name or the socket does not exist.
 *   unknown   Not a byte came back. The machine may be switched off, or running behind a network partition. An
 *             accepted connection changes nothing, because a TCP proxy in front of a dead member accepts it too,
 *             and then closes it, resets it, or stays silent while it tries to reach the member.
 */
export type Liveness = "running" | "absent" | "unknown";

const ABSENT = ["ECONNREFUSED", "ENOTFOUND", "ENOENT"];

/** Observes a request that has just been created, and returns the function that judges its failure. */
export function observeLiveness(request: ClientRequest): (failure: unknown) => Liveness {
  let isConnected = false;
  let hasResponded = false;
  const onResponded = (): void => {
    hasResponded = true;
  };
  request.once("response", onResponded);
  request.once("socket", (socket) => {
    isConnected = !socket.connecting;
    if (isConnected) return;
    socket.once("connect", () => {
      isConnected = true;
    });
    // TLS derives its first key from the server's hello, so `keylog` also covers a handshake that is cut short.
    socket.once("keylog", onResponded).once("secureConnect", onResponded);
  });
  return (failure) =>
    hasResponded || (isConnected && isAboutBytes(failure)) ? "running" : livenessAfter(failure);
}

/** Returns true if TLS or the HTTP parser has rejected what the other side has sent. */
function isAboutBytes(failure: unknown): boolean {
  return explainTlsError(failure) !== undefined || /^(HPE_|ERR_SSL_|EPROTO$)/.test(errorCode(failure) ?? "");
}

/** Combines the results for the addresses of one member, which is absent only if it is absent from all. */
export function livenessOfAll(results: readonly Liveness[]): Liveness {
  if (results.includes("running")) return "running";
  return results.length > 0 && !results.includes("unknown") ? "absent" : "unknown";
}

function livenessAfter(failure: unknown): Liveness {
  // Node reports the attempts at all addresses of a host name together, under the code of the first.
  if (failure instanceof AggregateError) return livenessOfAll(failure.errors.map(livenessAfter));
  return ABSENT.includes(errorCode(failure) ?? "") ? "absent" : "unknown";
}
