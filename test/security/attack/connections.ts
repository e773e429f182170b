// Attacks that open many connections and hold the member's resources with them.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { performance } from "node:perf_hooks";
import type { RawClient } from "../../compatibility/http2/raw-client.js";
import { type Attack, type Member, pause } from "./member.js";

/** A connection that is still open after this time was not cut. */
const PATIENCE_MS = 30_000;
/** Connections that are opened at the same time. More would only wait in the kernel's queue. */
const OPENED_AT_ONCE = 200;
/** The same for honest ones over TLS: their handshakes take their time in this process too. */
const SECURED_AT_ONCE = 40;

/** Open files that a process has besides the crowd's connections. */
const OTHER_FILES = 500;

/**
 * Throws when this process or the member may not have as many connections: the attack would prove nothing.
 */
function needFiles({ pid, size }: Member): void {
  for (const process of ["self", pid]) {
    const limits = readFileSync(`/proc/${process}/limits`, "utf8");
    const limit = Number(/Max open files +(\d+)/.exec(limits)?.[1]);
    const needed = size.crowd + OTHER_FILES;
    if (limit < needed)
      throw new Error(`this takes ${needed} open files, and ${limit} are allowed (ulimit -Hn)`);
  }
}

/**
 * What clients begin and never finish: nothing, the preface of HTTP/2, a TLS handshake, a request of
 * HTTP/1.1.
 */
const BEGINNINGS = [
  Buffer.alloc(0),
  Buffer.from("PRI * HT"),
  Buffer.from([0x16, 3, 1, 2, 0, 1]),
  Buffer.from("GET /health HTTP/1.1\r\nHost: a\r\n"),
];

export const unfinishedHandshakes: Attack = async (member) => {
  needFiles(member);
  const attackers: Promise<number>[] = [];
  while (attackers.length < member.size.crowd) {
    const next = await Promise.all(Array.from({ length: OPENED_AT_ONCE }, () => openSocket(member)));
    attackers.push(...next.map((socket, i) => beginOnly(socket, BEGINNINGS[i % BEGINNINGS.length])));
  }
  const cutAfterMs = await Promise.all(attackers);
  return { saw: `${cutAfterMs.length} connections`, cutAfterMs };
};

async function openSocket({ host, port }: Member): Promise<Socket> {
  const socket = connect({ host, port });
  socket.on("error", () => {});
  await once(socket, "connect");
  return socket;
}

function beginOnly(socket: Socket, beginning: Buffer): Promise<number> {
  const since = performance.now();
  return new Promise((resolve) => {
    const end = (afterMs: number): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(afterMs);
    };
    const timer = setTimeout(() => end(Number.POSITIVE_INFINITY), PATIENCE_MS);
    socket.on("close", () => end(performance.now() - since));
    socket.resume();
    socket.write(beginning);
  });
}

/** Honest clients that have nothing to say: none may be cut. */
export const idleConnections: Attack = async (member) => {
  needFiles(member);
  const clients: RawClient[] = [];
  const atOnce = member.isTls ? SECURED_AT_ONCE : OPENED_AT_ONCE;
  while (clients.length < member.size.crowd) clients.push(...(await member.rawClients(atOnce)));
  await pause(member.size.floodMs);
  const cut = clients.filter((client) => client.closed).length;
  for (const client of clients) client.destroy();
  if (cut > 0) throw new Error(`${cut} of ${clients.length} idle connections were cut`);
  return { saw: `${clients.length} connections` };
};
