// The one way in which tests start members. `newMember` creates one, and its first argument says what runs:
//
//   "process"      etcd-ts, as a process
//   "reference"    the Go etcd
//   { command }    a released version, a modified build, or etcd-ts under a wrapper
//
// A member has free ports and a temporary data directory. It keeps both across restarts, and `destroy` removes
// the directory. `TestCluster` (cluster.ts) starts several and changes their membership.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdProcess, etcdCommand, type ProcessOptions, type TargetName } from "./etcd-process.js";
import { newPlaces, type Place, placeFlags, urlOf } from "./place.js";
import { freePort } from "./ports.js";

const LOG_SHOWN_CHARS = 200_000;

export type ProcessKind = TargetName | ProcessOptions;

/**
 * Creates a member that does not run yet.
 * @param flags are added at every start. They follow the flags of the place, and therefore override them
 * @param dataDir replaces the temporary data directory, and is not removed by `destroy`
 * @param place its identity in a cluster. Without it, the member forms a cluster of one
 */
export function newMember(
  kind: ProcessKind,
  flags: readonly string[] = [],
  dataDir?: string,
  place?: Place,
): ProcessMember {
  return new ProcessMember(kind, flags, dataDir, place);
}

/** What all kinds of members have in common. */
export abstract class Target {
  readonly dataDir: string;
  readonly #flags: readonly string[];
  readonly #temporary: string | undefined;
  #place: Place | undefined;

  constructor(flags: readonly string[], dataDir: string | undefined, place: Place | undefined) {
    this.#flags = flags;
    this.#place = place;
    if (dataDir === undefined) this.#temporary = mkdtempSync(join(tmpdir(), "etcd-test-member-"));
    this.dataDir = dataDir ?? join(this.#temporary!, "data");
  }

  get place(): Place {
    if (this.#place?.clientPort === undefined) throw new Error("Call start or reservePorts first.");
    return this.#place;
  }

  /** `host:port` for clients. The port is 0 until it has been chosen. */
  get endpoint(): string {
    return `127.0.0.1:${this.#place?.clientPort ?? 0}`;
  }

  get clientUrl(): string {
    return urlOf(this.place, this.place.clientPort!);
  }

  /** The URL that the other members connect to. */
  get peerUrl(): string {
    return urlOf(this.place, this.place.advertisedPeerPort ?? this.place.peerPort);
  }

  /** The flags of every start. */
  get flags(): string[] {
    return [`--data-dir=${this.dataDir}`, ...placeFlags(this.place), ...this.#flags];
  }

  /** Chooses the ports that the place lacks, so that they are known before the first start. */
  async reservePorts(): Promise<this> {
    const place = this.#place ?? (await newPlaces(["default"]))[0];
    this.#place = { ...place, clientPort: place.clientPort ?? (await freePort()) };
    return this;
  }

  /** Starts the member and waits until it serves clients. @param flags extra flags for this start only */
  abstract start(flags?: readonly string[]): Promise<this>;

  /** Stops the member gracefully, if it runs. */
  abstract stop(): Promise<void>;

  /** Ends the member if it runs, and removes its temporary data directory. */
  async destroy(): Promise<void> {
    await this.stop();
    if (this.#temporary !== undefined) rmSync(this.#temporary, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.destroy();
  }
}

/** A member in its own process. */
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
