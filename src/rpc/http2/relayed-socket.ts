// A connection whose socket belongs to another thread (threads/thread-socket.ts). This is what HTTP/2 needs of it
// besides the interface of a socket.

import { Duplex } from "node:stream";

export abstract class RelayedSocket extends Duplex {
  /** About how much memory the other thread holds for output that the kernel has not accepted. */
  abstract readonly relayedBytes: number;
  /** Closes the connection with a TCP reset. */
  abstract reset(): void;
}
