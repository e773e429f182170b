// Lets one deployment at a time start its programs and send its bursts, so that they do not distort each
// other's times. Any number of them can wait for an outage to pass, or for a client to recover.

export class Cpu {
  #isTaken = false;
  /** @type {(() => void)[]} */
  #waiting = [];

  /** @param {() => Promise<void>} work */
  async with(work) {
    await this.#take("push");
    await work().finally(() => this.#release());
  }

  /**
   * Lends the CPU out during `with`. The caller gets it back ahead of those that have not started.
   * @param {() => Promise<void>} wait
   */
  async without(wait) {
    this.#release();
    await wait().finally(() => this.#take("unshift"));
  }

  /** @param {"push" | "unshift"} join */
  async #take(join) {
    if (this.#isTaken) await new Promise((resolve) => this.#waiting[join](resolve));
    this.#isTaken = true;
  }

  #release() {
    this.#isTaken = this.#waiting.length > 0;
    this.#waiting.shift()?.();
  }
}
