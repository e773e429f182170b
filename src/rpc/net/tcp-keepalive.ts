// TCP keepalive, which closes an idle connection whose peer has vanished.
//
// The side that gives up during a network outage cannot tell the other, so a client that sends no pings then
// waits on its watch forever. The probes must therefore go on for at least as long as etcd's. Node's own
// `keepAliveInitialDelay` is not safe, because it also sets ten probes a second apart.

import { Socket } from "node:net";

/** etcd's values. Built with Go 1.23 or later, it probes every 15 s, and so gives up sooner. */
const IDLE_MS = 30_000;
const INTERVAL_MS = 30_000;
const PROBES = 9;

type SetKeepAlive = (enable: boolean, idleMs: number, intervalMs: number, probes: number) => Socket;

/** Whether this Node lets us set the interval and the number of probes. */
const IS_TUNABLE = Socket.prototype.setKeepAlive.length >= 4;

/**
 * Enables TCP keepalive on an accepted or dialed socket, and returns it. An older Node gets the system's
 * settings, which on Linux are nine probes, 75 s apart, after two hours.
 */
export function withTcpKeepalive<S extends Socket>(socket: S): S {
  // Until it has a descriptor, libuv only remembers that keepalive is wanted, and later sets its own times.
  if (socket.connecting) return socket.once("connect", () => withTcpKeepalive(socket));
  if (IS_TUNABLE) (socket.setKeepAlive as SetKeepAlive)(true, IDLE_MS, INTERVAL_MS, PROBES);
  else socket.setKeepAlive(true);
  return socket;
}
