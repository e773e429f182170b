// Starts and stops the worker thread (latency-worker.mjs) that measures put latency while a benchmark runs
// another operation.

import { once } from "node:events";
import { Worker } from "node:worker_threads";

export const PUTS_PER_SECOND = 200;

export class Prober {
  constructor(worker) {
    this.worker = worker;
  }

  static async start({ host, port }, keys, valueBytes) {
    const workerData = { host, port, perSecond: PUTS_PER_SECOND, keys, valueBytes };
    const worker = new Worker(new URL("./latency-worker.mjs", import.meta.url), { workerData });
    await once(worker, "message");
    worker.postMessage("start");
    return new Prober(worker);
  }

  async stop() {
    this.worker.postMessage("stop");
    const [result] = await once(this.worker, "message");
    this.worker.postMessage("close");
    await once(this.worker, "exit");
    return result;
  }
}
