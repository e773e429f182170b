// What all kinds of members have in common: a place, a data directory, and the flags that follow from them.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { newPlaces, type Place, placeFlags, urlOf } from "./place.js";
import { freePort } from "./ports.js";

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

  protected get isTemporary(): boolean {
    return this.#temporary !== undefined;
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
