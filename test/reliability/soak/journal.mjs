// Repeats the soak's loads, counts their outcomes, and appends samples and problems to a file at once, so that
// an interrupted run can still be judged.

import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import { EtcdError, StatusCode } from "../../../dist/client/index.js";

/** Neither an election nor a stall explains these. */
const NEVER_EXPECTED = [StatusCode.PermissionDenied, StatusCode.DataLoss, StatusCode.Unimplemented];
const PROBLEMS_MAX = 100;

export class Journal {
  /** @type {Record<string, number>} The completed rounds of each load. */
  done = {};
  /** @type {Record<string, number>} The rounds in which a call failed. */
  failed = {};
  /** @type {Record<string, number>} The same by message. */
  errors = {};
  isOver = false;
  #problems = 0;

  /** @param {string} file */
  constructor(file) {
    this.file = file;
  }

  /** @param {import("./judge.mjs").Line} line */
  append(line) {
    appendFileSync(this.file, `${JSON.stringify(line)}\n`);
  }

  /** Fails the run, but lets it continue. @param {string} what @param {unknown} error */
  problem(what, error) {
    if (++this.#problems > PROBLEMS_MAX) return;
    const problem = `${new Date().toISOString()} ${what}: ${inspect(error).slice(0, 2000)}`;
    console.log(problem);
    this.append({ problem });
  }

  /**
   * Runs one round of a load. Its calls may fail, but its assertions may not.
   * @param {string} load @param {() => Promise<unknown>} round returns false if it has achieved nothing
   */
  async attempt(load, round) {
    this.done[load] ??= 0;
    try {
      if ((await round()) !== false) this.done[load]++;
    } catch (error) {
      this.failed[load] = (this.failed[load] ?? 0) + 1;
      if (!(error instanceof EtcdError) || NEVER_EXPECTED.includes(error.code))
        return this.problem(load, error);
      const message = `${load}: ${error.text.replace(/\d+/g, "N").slice(0, 100)}`;
      this.errors[message] = (this.errors[message] ?? 0) + 1;
    }
  }

  /**
   * Starts rounds at multiples of the interval, so that the members can batch the writes of different loads.
   * Rounds that a stall has prevented are skipped.
   * @param {string} load @param {number} intervalMs @param {() => Promise<unknown>} round
   */
  async repeat(load, intervalMs, round) {
    for (let next = 0; !this.isOver;) {
      await this.attempt(load, round);
      next = Math.max(next + 1, Math.ceil(performance.now() / intervalMs));
      await sleep(Math.max(0, next * intervalMs - performance.now()));
    }
  }
}
