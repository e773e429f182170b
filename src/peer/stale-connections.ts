// Closes kept-alive connections to an address that the peer's name no longer has. After a stale DNS record,
// another cluster's member may respond there, and regular requests would keep that connection open for good.
// A limit on the age of connections would do that too, but would make working ones depend on DNS.

import type { Agent } from "node:http";
import { isIP, type Socket } from "node:net";
import { ADDRESSES } from "#rpc";
import { ADDRESS_CHECK_MS } from "./limits.js";

export function closingStaleConnections<T extends Agent>(agent: T): T {
  const checkedAt = new WeakMap<Socket, number>();
  const stale = new WeakSet<Socket>();
  return agent.on("free", (socket: Socket, { host }: { host: string }) => {
    if (stale.has(socket)) return void socket.destroy();
    const { remoteAddress } = socket;
    if (remoteAddress === undefined || isIP(host) !== 0) return;
    const now = performance.now();
    if (!checkedAt.has(socket)) checkedAt.set(socket, now);
    if (now - checkedAt.get(socket)! < ADDRESS_CHECK_MS) return;
    checkedAt.set(socket, now);
    ADDRESSES.find(host).then(
      (found) => {
        if (!found.some(({ address }) => address === remoteAddress)) stale.add(socket);
      },
      () => {
        // A name that does not resolve offers no better address.
      },
    );
  });
}
