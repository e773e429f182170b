// A member under test: a process that serves etcd's API at an endpoint, and can be started, stopped and
// killed. Tests use only this interface, so that one suite can run against both etcd-ts and the Go etcd.
//
// A member keeps its data directory and its ports across restarts, and `destroy` removes the directory. The
// tail of its standard error is kept, and is included in the error when a start fails.

import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "./ports.js";

/** The message that a server logs once it serves clients. */
const READY = "ready to serve client requests";
const START_TIMEOUT_MS = 100_000;
const STOP_TIMEOUT_MS = 100_000;
const LOG_KEPT_CHARS = 200_000;

export type TargetName = "reference" | "process";

export interface Target {
  readonly name: TargetName;
  /** `host:port` for clients. */
  readonly endpoint: string;
  readonly dataDir: string;
  /** Starts the member and waits until it serves clients. @param flags extra flags for this start only */
  start(flags?: readonly string[]): Promise<void>;
  /** Sends SIGTERM and waits for the process to exit. */
  stop(): Promise<void>;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>;
  /** Kills if needed and removes the data directory. */
  destroy(): Promise<void>;
}

/** PEM files for mTLS. The same certificate is used as a server and as a client certificate. */
export interface TlsFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** A member's identity in a cluster of several. */
export interface Place {
  readonly name: string;
  readonly peerPort: number;
  /** The port that the other members connect to, if there is a proxy in front of `peerPort`. */
  readonly advertisedPeerPort?: number;
  /** As for --initial-cluster: `m1=http://127.0.0.1:1,m2=...`. */
  readonly initialCluster: string;
  readonly state: "new" | "existing";
  /** Used for both client and peer traffic. Without it, neither is encrypted. */
  readonly tls?: TlsFiles;
}

function tlsFlags({ ca, cert, key }: TlsFiles): string[] {
  return ["", "peer-"].flatMap((side) => [
    `--${side}cert-file`,
    cert,
    `--${side}key-file`,
    key,
    `--${side}trusted-ca-file`,
    ca,
    `--${side}client-cert-auth`,
  ]);
}

/** A member in its own process. Without a `Place`, it forms a cluster of one. */
export class ProcessMember implements Target {
  readonly dataDir: string;
  readonly #command: readonly string[];
  readonly #flags: readonly string[];
  readonly #root: string;
  readonly place: Place | undefined;
  #clientPort = 0;
  #peerPort = 0;
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #log = "";

  /**
   * @param command the executable and the arguments that precede the flags
   * @param flags are added at every start
   * @param dataDir replaces the temporary data directory, and is not removed by `destroy`
   */
  constructor(
    readonly name: TargetName,
    command: readonly string[],
    flags: readonly string[] = [],
    dataDir?: string,
    place?: Place,
  ) {
    this.#command = command;
    this.#flags = flags;
    this.place = place;
    this.#root = dataDir === undefined ? mkdtempSync(join(tmpdir(), `etcd-test-${name}-`)) : "";
    this.dataDir = dataDir ?? join(this.#root, "data");
  }

  get endpoint(): string {
    return `127.0.0.1:${this.#clientPort}`;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Whether the process has exited by itself. */
  get hasEnded(): boolean {
    const child = this.#child;
    return child !== undefined && (child.exitCode !== null || child.signalCode !== null);
  }

  /** The last part of what the process wrote to standard error. */
  get log(): string {
    return this.#log;
  }

  async start(flags: readonly string[] = []): Promise<void> {
    await this.#untilReady(await this.#spawn(flags));
  }

  /** Chooses the ports, so that the endpoint is known before the first start. */
  async reservePorts(): Promise<void> {
    if (this.#clientPort !== 0) return;
    this.#clientPort = await freePort();
    this.#peerPort = this.place?.peerPort ?? (await freePort());
  }

  async #spawn(flags: readonly string[]): Promise<ChildProcess> {
    await this.reservePorts();
    const tls = this.place?.tls;
    const scheme = tls === undefined ? "http" : "https";
    const client = `${scheme}://${this.endpoint}`;
    const peer = `${scheme}://127.0.0.1:${this.#peerPort}`;
    const { name, initialCluster, state, advertisedPeerPort } = this.place ?? {
      name: "default",
      initialCluster: `default=${peer}`,
      state: "new",
    };
    const advertised = `${scheme}://127.0.0.1:${advertisedPeerPort ?? this.#peerPort}`;
    // biome-ignore format: one flag a line
    const args = [
      ...this.#command.slice(1),
      "--name", name,
      "--data-dir", this.dataDir,
      "--listen-client-urls", client,
      "--advertise-client-urls", client,
      "--listen-peer-urls", peer,
      "--initial-advertise-peer-urls", advertised,
      "--initial-cluster", initialCluster,
      "--initial-cluster-state", state,
      ...(tls === undefined ? [] : tlsFlags(tls)),
      ...this.#flags,
      ...flags,
    ];
    const child = spawn(this.#command[0], args, { stdio: ["ignore", "ignore", "pipe"] });
    this.#child = child;
    this.#exited = new Promise((resolve) => {
      child.once("close", () => resolve());
      child.once("error", () => resolve());
    });
    return child;
  }

  #untilReady(child: ChildProcess): Promise<void> {
    return new Promise((resolve, reject) => {
      let searched = "";
      const fail = (why: string) =>
        reject(new Error(`${this.#command[0]}: ${why}\n${this.#log.slice(-4000)}`));
      const timer = setTimeout(() => {
        child.kill("SIGKILL");
        fail(`not ready within ${START_TIMEOUT_MS} ms`);
      }, START_TIMEOUT_MS);
      child.once("error", (error) => {
        clearTimeout(timer);
        fail(error.message);
      });
      child.once("close", (code, signal) => {
        clearTimeout(timer);
        fail(`ended with ${signal ?? code} before it was ready`);
      });
      child.stderr!.setEncoding("utf8").on("data", (text: string) => {
        this.#log = (this.#log + text).slice(-LOG_KEPT_CHARS);
        searched = searched.slice(-READY.length) + text;
        if (!searched.includes(READY)) return;
        clearTimeout(timer);
        searched = "";
        resolve();
      });
    });
  }

  stop(): Promise<void> {
    return this.#end("SIGTERM");
  }

  kill(): Promise<void> {
    return this.#end("SIGKILL");
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    if (child.exitCode === null && child.signalCode === null) child.kill(signal);
    const timer = setTimeout(() => child.kill("SIGKILL"), STOP_TIMEOUT_MS);
    await this.#exited;
    clearTimeout(timer);
  }

  async destroy(): Promise<void> {
    await this.kill();
    if (this.#root !== "") rmSync(this.#root, { recursive: true, force: true });
  }
}
