// A member in its own process: etcd-ts, the Go etcd, or whatever the options name.

import { EtcdProcess, etcdCommand, type ProcessOptions, type TargetName } from "./etcd-process.js";
import type { Place } from "./place.js";
import { Target } from "./target.js";

const LOG_SHOWN_CHARS = 200_000;

export type ProcessKind = TargetName | ProcessOptions;

export class ProcessMember extends Target {
  readonly name: TargetName;
  /** Every run so far, the latest one last. */
  readonly runs: EtcdProcess[] = [];
  readonly #options: ProcessOptions;
  #current: EtcdProcess | undefined;

  constructor(
    kind: ProcessKind,
    flags: readonly string[],
    dataDir: string | undefined,
    place: Place | undefined,
  ) {
    super(flags, dataDir, place);
    this.name = kind === "reference" ? kind : "process";
    this.#options = typeof kind === "string" ? { command: etcdCommand(kind) } : kind;
  }

  /** It is 0 after `stop` or `kill`. */
  get pid(): number {
    return this.#current?.child.pid ?? 0;
  }

  /** Whether the process has exited by itself. */
  get hasEnded(): boolean {
    return this.#current?.hasEnded ?? false;
  }

  /** The last part of what all runs wrote to standard error. */
  get log(): string {
    return this.runs.reduce((log, { stderr }) => (log + stderr).slice(-LOG_SHOWN_CHARS), "");
  }

  async start(flags: readonly string[] = []): Promise<this> {
    await this.reservePorts();
    await this.launch(flags).ready();
    return this;
  }

  /**
   * Starts the process without waiting, for a start that may fail or has to wait for other members. The ports
   * must be known, from `newPlaces` or `reservePorts`. Both arguments apply to this start only.
   */
  launch(flags: readonly string[] = [], options: ProcessOptions = {}): EtcdProcess {
    this.#current = new EtcdProcess([...this.flags, ...flags], { ...this.#options, ...options });
    this.runs.push(this.#current);
    return this.#current;
  }

  /** Sends the signal and waits for the process to exit. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const run = this.#current;
    this.#current = undefined;
    await run?.stop(signal);
  }

  kill(): Promise<void> {
    return this.stop("SIGKILL");
  }

  override async destroy(): Promise<void> {
    await Promise.all(this.runs.map((run) => run.stop("SIGKILL")));
    await super.destroy();
  }
}
