// Times out new connections that have not yet revealed their protocol or finished their TLS handshake. Each
// gets `handshakeMs` to do so. At most `undecidedConnections` are kept, and one more closes the oldest; a
// normal client needs only a few milliseconds, so the oldest is almost always one that will never finish.
//
// Time is counted in timer ticks. No ticks pass while this process is stalled, so bytes that clients have
// sent in the meantime are read before any connection is closed.

import type { Socket } from "node:net";
import type { Clock, Timer } from "#base";
import { BUDGETS } from "../budgets.js";

const TICK_MS = 250;

export class Undecided {
  /** Maps each socket to the tick in which it arrived, in order of arrival. */
  private readonly sockets = new Map<Socket, number>();
  private tick = 0;
  private timer: Timer | undefined;

  constructor(private readonly clock: Clock) {}

  /** Destroys the socket unless `settle` is called in time, and handles its errors until then. */
  add(socket: Socket): void {
    if (this.sockets.size >= BUDGETS.undecidedConnections) this.sockets.keys().next().value?.destroy();
    this.sockets.set(socket, this.tick);
    this.timer ??= this.clock.setTimer(TICK_MS, this.onTick);
    socket.on("error", () => socket.destroy());
    socket.once("close", () => this.settle(socket));
  }

  settle(socket: Socket): void {
    this.sockets.delete(socket);
  }

  destroyAll(): void {
    for (const socket of this.sockets.keys()) socket.destroy();
  }

  private readonly onTick = (): void => {
    this.timer = undefined;
    this.tick++;
    for (const [socket, since] of this.sockets) {
      if ((this.tick - since) * TICK_MS < BUDGETS.handshakeMs) break;
      socket.destroy();
    }
    if (this.sockets.size > 0) this.timer = this.clock.setTimer(TICK_MS, this.onTick);
  };
}
