// A member of etcd-ts in the process of the test. It takes the same flags as a process, and starts much sooner.
// Without a data directory of the test, it keeps its data in memory and loses it when it stops.

import type { Client } from "#client";
import type { Etcd } from "#embed";
import { Target } from "./target.js";

export class EmbeddedMember extends Target {
  /** What the latest start has logged. */
  log = "";
  /** Resolves to the error with which the latest start has failed, or the member has stopped itself. */
  fatal: Promise<string> = new Promise(() => {});
  #abort = new AbortController();
  #starting: Promise<Etcd> | undefined;
  #etcd: Etcd | undefined;

  get etcd(): Etcd {
    if (this.#etcd === undefined) throw new Error("The member has not started.");
    return this.#etcd;
  }

  /** A client that calls the member directly. It is closed when the member stops. */
  client(): Client {
    return this.etcd.client();
  }

  async start(flags: readonly string[] = []): Promise<this> {
    let onFatal = (_: unknown): void => {};
    this.fatal = new Promise((resolve) => (onFatal = (error) => resolve(String(error))));
    this.log = "";
    this.#abort = new AbortController();
    this.#starting = this.#open(flags, onFatal);
    this.#starting.catch(onFatal);
    this.#etcd = await this.#starting;
    return this;
  }

  async #open(flags: readonly string[], onFatal: (error: unknown) => void): Promise<Etcd> {
    // The server is loaded only here, because most users of the harness start processes.
    const { Etcd, ZapShapedLogger } = await import("#embed");
    const { parseArguments } = await import("../../src/cli/etcd/arguments.js");
    await this.reservePorts();
    const parsed = parseArguments([...this.flags, ...flags], {}, "");
    if (parsed.kind !== "config") throw new Error(`The flags are invalid: ${JSON.stringify(parsed)}`);
    const logger = new ZapShapedLogger(parsed.config.logLevel, "json", {
      write: (line) => (this.log += line),
    });
    return Etcd.start(parsed.config, {
      memory: this.isTemporary,
      logger,
      onFatal,
      signal: this.#abort.signal,
    });
  }

  /** This also aborts a start that is waiting for the cluster, and `start` then rejects. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await (await this.#starting?.catch(() => undefined))?.stop();
  }
}
