// TCP keepalive, which has to meet two needs of an idle connection whose client sends no pings.
//
// - Firewalls, NATs and load balancers forget a flow after a few minutes of silence, so probes must be frequent.
// - The side that gives up during a network outage cannot tell the other, which then waits on its watch forever.
//   So the probes must go on for at least as long as etcd's.
//
// Bun and Deno can set only the idle time, which may leave the probes a second apart.
// There, a timer spaces the probes instead: it enables keepalive just long enough for one. Linux sends that probe at
// once, and keeps its count of unanswered probes while keepalive is disabled, so it still detects a dead peer.

import type { Socket } from "node:net";
import { BACKGROUND_CLOCK, type Clock, type Timer } from "#base";

/** etcd's values. Built with Go 1.23 or later, it probes every 15 s, and so gives up sooner. */
const IDLE_MS = 30_000;
const INTERVAL_MS = 30_000;
const PROBES = 9;

/** The shortest idle time. A connection that has received anything within it needs no probe. */
const PULSE_IDLE_MS = 1000;
/** How long keepalive stays enabled: longer than a tick of the kernel, and shorter than its second probe takes. */
const PULSE_MS = 250;

/** Enables TCP keepalive on an accepted or dialed socket, and returns it. */
export function withTcpKeepalive<S extends Socket>(socket: S): S {
  // Until it has a descriptor, libuv only remembers that keepalive is wanted, and later sets its own times.
  if (socket.connecting) return socket.once("connect", () => withTcpKeepalive(socket));
  const isTunable = socket.setKeepAlive.length >= 4;
  if (isTunable) socket.setKeepAlive(true, IDLE_MS, INTERVAL_MS, PROBES);
  else if (process.platform === "linux") pulseKeepalive(socket, BACKGROUND_CLOCK);
  // Other kernels may give up by idle time instead of by count, so their own settings are the only safe ones.
  else socket.setKeepAlive(true);
  return socket;
}

/**
 * Makes Linux send one probe per interval, until the socket closes. Each socket has its own timer, because the
 * probes of thousands of connections at the same instant would overflow the queues of the network.
 */
export function pulseKeepalive(socket: Socket, clock: Clock): void {
  if (socket.destroyed) return;
  let timer: Timer = clock.setTimer(IDLE_MS, enable);
  socket.once("close", () => clock.clearTimer(timer));

  function enable(): void {
    socket.setKeepAlive(true, PULSE_IDLE_MS);
    timer = clock.setTimer(PULSE_MS, disable);
  }

  function disable(): void {
    socket.setKeepAlive(false);
    timer = clock.setTimer(INTERVAL_MS - PULSE_MS, enable);
  }
}
