// Runs a TLS handshake between this module's client and server over a pair of in-memory streams. It shows
// whether a certificate would be accepted on a real connection, using the same verifiers, without opening a
// port.

import type { Socket } from "node:net";
import { type Duplex, duplexPair } from "node:stream";
import type { TLSSocket } from "node:tls";
import { type Clock, errorText, NODE_CLOCK } from "#base";
import { type DialOptions, dialTls } from "./dial-tls.js";
import { beginHandshake } from "./handshake.js";
import type { ServerTls } from "./tls.js";
import { explainTlsError } from "./tls-errors.js";

/** The handshake takes milliseconds and involves no I/O. The timeout only guards against a missing event. */
const TIMEOUT_MS = 30_000;

/** Why a side rejected the handshake, or undefined if it accepted. */
type Rejection = string | undefined;

/**
 * @returns why the first side to object rejected the handshake, or undefined if both sides accepted
 * @throws Error if the handshake could not be carried out, so that there is no verdict
 */
export function handshakeInMemory(
  server: ServerTls,
  client: DialOptions,
  clock: Clock = NODE_CLOCK,
): Promise<Rejection> {
  const [near, far] = duplexPair();
  const verdict = new Promise<Rejection>((resolve, reject) => {
    const sides = [serve(far, server), connect(near, client)];
    for (const side of sides) side.then((rejection) => rejection !== undefined && resolve(rejection), reject);
    const timer = clock.setTimer(TIMEOUT_MS, () => reject(new Error("the TLS handshake timed out")));
    near.once("close", () => clock.clearTimer(timer));
    Promise.all(sides).then(([first, second]) => resolve(first ?? second), reject);
  });
  return verdict.finally(() => {
    near.destroy();
    far.destroy();
  });
}

function serve(stream: Duplex, rules: ServerTls): Promise<Rejection> {
  return new Promise((resolve) => {
    const check = async (socket: TLSSocket, fault: string | undefined) => rules.check(socket, fault);
    beginHandshake(stream as Socket, rules, ["h2"], {
      onFailure: resolve,
      onSecure: (socket, fault) => resolve(check(socket, fault)),
    });
  });
}

function connect(stream: Duplex, options: DialOptions): Promise<Rejection> {
  return new Promise((resolve) => {
    dialTls({ ...options, socket: stream })
      .once("secureConnect", () => resolve(undefined))
      .on("error", (error) => resolve(explainTlsError(error)?.go ?? errorText(error)));
  });
}
