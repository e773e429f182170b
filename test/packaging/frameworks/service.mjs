// One address for a cluster, like a Service of Kubernetes. It sends each new connection to the member that it
// has been told to use, and leaves the existing connections where they are.

import { once } from "node:events";
import { connect, createServer } from "node:net";

export class Service {
  #sockets = new Set();
  #server = createServer((socket) => this.#forward(socket));
  /** The endpoint of the member that gets the new connections. */
  member = "";

  /** @returns the address */
  async listen() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `127.0.0.1:${this.#server.address().port}`;
  }

  /** Makes the existing connections silent for good: nothing is delivered, and nothing is closed or reset. */
  silence() {
    for (const socket of this.#sockets) socket.removeAllListeners("close").unpipe().resume();
  }

  close() {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(near) {
    const far = connect(Number(this.member.split(":").at(-1)), "127.0.0.1");
    for (const [from, to] of [
      [near, far],
      [far, near],
    ]) {
      this.#sockets.add(from);
      // Either side may reset its connection, and "close" follows.
      from.on("error", () => {});
      from.on("close", () => to.destroy());
      from.setNoDelay().pipe(to);
    }
  }
}
