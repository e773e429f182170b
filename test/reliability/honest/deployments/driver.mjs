// Controls a driver: a process that turns lines into calls of one client library, which has its default
// settings. The variables DRIVER_URLS, _CA, _CERT, _KEY, _USER and _PASSWORD say how it connects.
//
// Every line begins with the number of its call, and calls run concurrently. Each may end with `error TEXT`.
//
//   request                  responses
//   connect                  `ok`. Later calls use this new client.
//   put KEY BYTES            `ok REVISION`
//   list PREFIX              `ok BYTES`, the total size of the values
//   watch PREFIX REVISION    `ok` once it is created, and `item REVISION BYTES` for each event
//   lease KEY TTL            `ok` once the key has the lease, and `item TTL` for each renewal

import { EventEmitter, once } from "node:events";
import { createInterface } from "node:readline";

export class Driver {
  /** @type {Call[]} */
  #calls = [];
  /** @type {string | undefined} */
  #failure;

  /** @param {import("node:child_process").ChildProcess} child */
  constructor(child) {
    this.child = child;
    createInterface(child.stdout).on("line", (line) => {
      const [number, kind, ...words] = line.split(" ");
      if (number in this.#calls) this.#calls[number].receive(kind, words.join(" "));
      else this.#fail(`the driver printed: ${line}`);
    });
    child.stdin.on("error", (error) => this.#fail(error.message));
    child.on("close", (code, signal) => this.#fail(`the driver has exited with ${signal ?? code}`));
  }

  /** @param {string} request @returns {Call} */
  send(request) {
    const call = new Call();
    if (this.#failure === undefined) this.child.stdin.write(`${this.#calls.push(call) - 1} ${request}\n`);
    else call.receive("error", this.#failure);
    return call;
  }

  /** Waits for `ok`. @param {string} request @param {AbortSignal} signal @returns {Promise<Call>} */
  async call(request, signal) {
    const call = this.send(request);
    await call.until(() => call.result !== undefined, signal);
    return call;
  }

  /** @param {string} failure */
  #fail(failure) {
    this.#failure ??= failure;
    for (const call of this.#calls) call.receive("error", failure);
  }
}

export class Call extends EventEmitter {
  /** @type {string | undefined} */
  result;
  /** @type {string | undefined} */
  error;
  /** @type {string[]} */
  items = [];

  /** @param {string} kind @param {string} text */
  receive(kind, text) {
    if (kind === "ok") this.result = text;
    else if (kind === "item") this.items.push(text);
    else this.error ??= text;
    this.emit("change");
  }

  /** Rejects if the call fails first. @param {() => boolean} isDone @param {AbortSignal} signal */
  async until(isDone, signal) {
    while (!isDone()) {
      if (this.error !== undefined) throw new Error(this.error);
      await once(this, "change", { signal });
    }
  }
}
