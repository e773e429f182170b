// Types commands on the administrator's machine, and interrupts the script where the plan says.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { APPLY } from "./commands.mjs";

const COMMAND_TIMEOUT_MS = 900_000;

/** @typedef {import("./plan.mjs").Interruption} Interruption */

export class Administrator {
  /** How often a signal has stopped the script before its end. */
  interruptions = 0;
  #site;
  #log;

  /**
   * @param {import("../walkthrough/site.mjs").Site} site
   * @param {(text: string) => void} log
   */
  constructor(site, log) {
    this.#site = site;
    this.#log = log;
  }

  /**
   * Types commands that must succeed. Only an interrupted script is run again.
   * @param {readonly string[]} commands
   * @param {readonly Interruption[]} interruptions
   * @returns {Promise<number>} the number of commands, without those repetitions
   */
  async type(commands, interruptions = []) {
    for (const command of commands) {
      assert.doesNotMatch(command, /[\n;&|]/, "a command must not hide several");
      await this.run(command, command.startsWith(APPLY) ? interruptions : []);
    }
    return commands.length;
  }

  /**
   * Runs a script until it ends without an interruption, and returns its output.
   * @param {string} script
   * @param {readonly Interruption[]} interruptions
   * @returns {Promise<string>}
   */
  async run(script, [interruption, ...later] = []) {
    this.#log(`admin$ ${script}`);
    const child = this.#site.start("admin", script);
    const lines = [];
    let isInterrupted = false;
    /** @type {(signal: NodeJS.Signals) => void} */
    const signalAll = (signal) => void process.kill(-child.pid, signal);
    const timers = [setTimeout(signalAll, COMMAND_TIMEOUT_MS, "SIGKILL")];
    const interrupt = () => {
      isInterrupted = true;
      this.#log(interruption.signal);
      signalAll(interruption.signal);
    };
    const countLines = () => {
      if (lines.length === interruption?.lines && child.exitCode === null)
        timers.push(setTimeout(interrupt, interruption.delayMs));
    };
    countLines();
    createInterface(child.stdout).on("line", (line) => {
      this.#log(`  ${line}`);
      lines.push(line);
      countLines();
    });
    child.once("exit", () => timers.forEach(clearTimeout));
    const [code, signal] = await once(child, "close");
    if (isInterrupted && code !== 0) {
      this.interruptions++;
      return this.run(script, later);
    }
    assert.equal(code, 0, `${script} ended with ${code ?? signal}:\n${lines.slice(-15).join("\n")}`);
    return lines.join("\n");
  }
}
