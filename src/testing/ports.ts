// Allocates TCP ports on the loopback interface for servers that need their port before they start, or keep
// it across restarts. The ports are below the kernel's ephemeral range, so that neither an outgoing
// connection nor a listener on port 0 can take one. A process claims a block of ports by listening on its
// first one, which keeps test processes that run in parallel apart.

import { createServer, type Server } from "node:net";

const FIRST_PORT = 13_000;
const BLOCK_PORTS = 50;
/** etcd's own test suites, which may run at the same time, use fixed ports from 20,000 on. */
const BLOCKS = 140;

/** A process releases its oldest block when it has more than this many. */
const BLOCKS_HELD = 10;

const ports = allocate();

/** Returns a port on 127.0.0.1 that nothing listens on, and that no other test gets in the near future. */
export async function freePort(): Promise<number> {
  const { value, done } = await ports.next();
  if (done) throw new Error(`all ports from ${FIRST_PORT} to ${FIRST_PORT + BLOCKS * BLOCK_PORTS} are taken`);
  return value;
}

/** Ends when it has tried every block in a row without finding a port. */
async function* allocate(): AsyncGenerator<number, void> {
  const claims: Server[] = [];
  for (let block = process.pid * 37, misses = 0; misses < BLOCKS; block++, misses++) {
    const first = FIRST_PORT + (block % BLOCKS) * BLOCK_PORTS;
    const claim = await listen(first);
    if (claim === undefined) continue;
    claims.push(claim.unref());
    if (claims.length > BLOCKS_HELD) claims.shift()?.close();
    for (let port = first + 1; port < first + BLOCK_PORTS; port++) {
      const probe = await listen(port);
      if (probe === undefined) continue;
      await new Promise((resolve) => probe.close(resolve));
      misses = 0;
      yield port;
    }
  }
}

/** Returns undefined if the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve(undefined) : reject(error),
    );
    server.listen(port, "127.0.0.1", () => resolve(server));
  });
}
