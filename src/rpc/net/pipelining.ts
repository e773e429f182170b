// Bounds the requests that HTTP/1.1 clients send without waiting for responses. Node's server reads and starts
// all of them at once, so one connection could fill the memory and block the event loop.
//
// A few requests of each connection are served at a time, and the connection is not read while others wait.
// Those that were read already can only be dropped by closing the connection.

import type { RequestListener } from "node:http";
import type { Socket } from "node:net";
import { NODE_CLOCK, Ring } from "#base";
import { BUDGETS } from "../budgets.js";

class Pipeline {
  private serving = 0;
  private readonly waiting = new Ring<Parameters<RequestListener>>(2);

  /** @param total counts the waiting requests of all connections */
  constructor(
    private readonly socket: Socket,
    private readonly listener: RequestListener,
    private readonly total: { waiting: number },
  ) {
    // Node resumes the socket after every request, and whenever a body is read.
    socket.on("resume", () => {
      if (this.waiting.length > 0) socket.pause();
    });
    socket.once("close", () => this.clear());
  }

  add(...exchange: Parameters<RequestListener>): void {
    const { socket, total, waiting } = this;
    if (socket.destroyed) return;
    if (this.serving < BUDGETS.pipelinedRequests) {
      this.serve(exchange);
    } else if (total.waiting < BUDGETS.waitingPipelinedRequestsTotal) {
      total.waiting++;
      waiting.push(exchange);
      socket.pause();
    } else {
      this.clear();
      socket.destroy();
    }
  }

  private serve([request, response]: Parameters<RequestListener>): void {
    this.serving++;
    response.once("finish", () => {
      if (this.waiting.length === 0) this.serving--;
      else NODE_CLOCK.setNext(() => this.serveNext());
    });
    this.listener(request, response);
  }

  private serveNext(): void {
    this.serving--;
    const exchange = this.waiting.shift();
    if (exchange === undefined) return;
    this.total.waiting--;
    if (this.waiting.length === 0) this.socket.resume();
    this.serve(exchange);
  }

  private clear(): void {
    this.total.waiting -= this.waiting.length;
    this.waiting.clear();
  }
}

/** Returns the listener for an HTTP server, which passes each request to `listener` when it is its turn. */
export function limitPipelining(listener: RequestListener): RequestListener {
  const pipelines = new WeakMap<Socket, Pipeline>();
  const total = { waiting: 0 };
  return (request, response) => {
    const { socket } = request;
    const pipeline = pipelines.get(socket) ?? new Pipeline(socket, listener, total);
    pipelines.set(socket, pipeline);
    pipeline.add(request, response);
  };
}
