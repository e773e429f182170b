// Test helpers that stand in for worker threads, so that tests run both ends of the threads' protocol in one
// thread.

import { EventEmitter } from "node:events";
import type { MessagePort, WorkerOptions } from "node:worker_threads";
import { replaceBuiltin, swapBuiltin } from "../testkit.js";
import { serveRequests } from "./worker-host.js";

export type Handler = (kind: string, body: unknown) => unknown;

export class FakeThread extends EventEmitter {
  /** Whether it would keep the process alive. */
  isReferenced = true;
  isTerminated = false;
  private readonly port = Object.assign(new EventEmitter(), {
    postMessage: (message: unknown) => this.isTerminated || this.emit("message", structuredClone(message)),
  });

  constructor(
    readonly script: string | URL,
    readonly options: WorkerOptions,
    handle: Handler,
  ) {
    super();
    serveRequests(this.port as unknown as MessagePort, handle);
  }

  postMessage(message: unknown): void {
    this.port.emit("message", structuredClone(message));
  }

  ref(): void {
    this.isReferenced = true;
  }

  unref(): void {
    this.isReferenced = false;
  }

  async terminate(): Promise<void> {
    this.isTerminated = true;
    this.emit("exit");
  }
}

/** Until the test ends, each new worker thread is a fake that `handle` serves. Returns the list of them. */
export function useFakeThreads(handle: Handler): FakeThread[] {
  const threads: FakeThread[] = [];
  class Worker extends FakeThread {
    constructor(script: string | URL, options: WorkerOptions) {
      super(script, options, handle);
      threads.push(this);
    }
  }
  replaceBuiltin("node:worker_threads", { Worker });
  return threads;
}

/** Imports the entry point of a worker thread into this thread, and returns a function that sends it requests. */
export async function importWorker(load: () => Promise<unknown>, workerData?: unknown): Promise<Handler> {
  const responses = new EventEmitter();
  const parentPort = Object.assign(new EventEmitter(), {
    postMessage: (response: { id: number }) => responses.emit(String(response.id), response),
  });
  const restore = swapBuiltin("node:worker_threads", { parentPort, workerData });
  await load().finally(restore);
  let id = 0;
  return (kind, body) =>
    new Promise((resolve, reject) => {
      responses.once(String(++id), ({ value, failure }) =>
        failure ? reject(new Error(failure.message)) : resolve(value),
      );
      parentPort.emit("message", { id, kind, body });
    });
}
