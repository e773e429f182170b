// Measures watch latency for the benchmarks. It puts one key at a constant rate, and records how long each
// put takes to arrive as a watch event.

import { PUT, putRequest, WATCH, WatchResponse, watchCreateRequest } from "./messages.mjs";

const KEY = Buffer.from("watched");

export class WatchedPuts {
  /** @param {import("./http2.mjs").Http2Client} client */
  constructor(client) {
    this.client = client;
    /** When each put was sent. @type {number[]} */
    this.sent = [];
    this.answered = 0;
    /** Milliseconds, one for each event. @type {number[]} */
    this.delays = [];
    this.response = new WatchResponse();
    this.resolveCreated = () => {};
    this.onArrived = () => {};
    this.created = new Promise((resolve) => {
      this.resolveCreated = resolve;
    });
  }

  static async start(endpoint, perSecond) {
    const puts = new WatchedPuts(await endpoint.dial());
    puts.client.open(WATCH, puts).send(watchCreateRequest(KEY));
    await puts.created;
    puts.timer = setInterval(() => puts.put(), 1000 / perSecond);
    return puts;
  }

  put() {
    this.sent.push(performance.now());
    this.client.call(PUT, putRequest(KEY, Buffer.from(String(this.sent.length))), {
      onMessage() {},
      onEnd: (error) => {
        if (error !== undefined) throw error;
        this.answered++;
        this.onArrived();
      },
    });
  }

  onMessage(buf, start, end) {
    const now = performance.now();
    // Events come in the order of the puts: one connection sends these, and the server keeps their order.
    this.response.read(buf, start, end, () => this.delays.push(now - this.sent[this.delays.length]));
    if (this.response.created) this.resolveCreated();
    this.onArrived();
  }

  onEnd() {}

  /**
   * Waits for the response and the event of the last put.
   * @returns {Promise<number[]>} the latencies in ascending order
   */
  async stop() {
    clearInterval(this.timer);
    while (Math.min(this.delays.length, this.answered) < this.sent.length)
      await new Promise((resolve) => {
        this.onArrived = resolve;
      });
    this.client.close();
    return this.delays.sort((a, b) => a - b);
  }
}
