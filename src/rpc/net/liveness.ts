// Decides what a failed request proves about the address that it was sent to. Every check that asks whether a
// member is running uses this, because a rejection is easily mistaken for an absence: a member that rejects our
// certificate gives no more of a usable response than one that is switched off, but may be part of a quorum.

import type { ClientRequest } from "node:http";
import { errorCode } from "#base";

/**
 *   running   A process has sent something, such as an HTTP status, a TLS alert or a certificate. Or it has
 *             accepted the connection and keeps it open, as a member does that is stalled or loads its data.
 *   absent    The machine has refused the connection, or the host name or the socket does not exist.
 *   unknown   Nothing came back, as from a machine that is switched off or partitioned. Or the connection was
 *             closed without a byte, as by a TCP proxy in front of a dead member.
 */
export type Liveness = "running" | "absent" | "unknown";

const ABSENT = ["ECONNREFUSED", "ENOTFOUND", "ENOENT"];

/** Observes a request that has just been created, and returns the function that judges its failure. */
export function observeLiveness(request: ClientRequest): (failure: unknown) => Liveness {
  let isAccepted = false;
  let hasResponded = false;
  const onResponded = (): void => {
    hasResponded = true;
  };
  request.once("response", onResponded);
  request.once("socket", (socket) => {
    // A connection that was kept alive proves nothing by itself, because its machine may have lost power since.
    if (!socket.connecting) return;
    socket.once("connect", () => {
      isAccepted = true;
    });
    // TLS derives its first key from the server's hello, so `keylog` also covers a handshake that is cut short.
    socket.once("keylog", onResponded).once("secureConnect", onResponded);
  });
  return (failure) =>
    hasResponded || (isAccepted && !wasClosed(failure)) ? "running" : livenessAfter(failure);
}

/** Whether a request has failed because the other side has closed or reset the connection. */
export function wasClosed(failure: unknown): boolean {
  return ["ECONNRESET", "EPIPE"].includes(errorCode(failure) ?? "");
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
