// The options of `Etcd.start`, and a check for unknown option names. Unknown names are rejected, because a
// misspelled `memory` would otherwise silently write to disk.

import { ConfigError } from "#config";
import type { ZapShapedLogger } from "#observability";
import type { MemoryLimit } from "#server";
import type { MemoryDisk } from "#storage";

/** @param what the name of the function that received `options`, for the error message */
export function checkNames(options: object, known: object, what: string): void {
  for (const name of Object.keys(options)) {
    if (!(name in known))
      throw new ConfigError(
        `${what} has no option ${JSON.stringify(name)}; it has ${Object.keys(known).join(", ")}`,
      );
  }
}

/** The second argument of `Etcd.start`. It has the options that are not flags of the `etcd` command. */
export interface EmbedOptions {
  /**
   * Keeps all data in memory and writes nothing to disk, so the data is lost when the server stops. For
   * tests.
   */
  readonly memory?: boolean;
  /** With `memory`: the in-memory disk of an earlier server, whose data this server starts with. */
  readonly memoryDisk?: MemoryDisk;
  /** The logger to use. The `log...` settings are ignored if it is given. */
  readonly logger?: ZapShapedLogger;
  /**
   * Called when the server has stopped itself, because it can no longer trust its state or its disk. Call
   * `stop` afterwards to release its files and ports.
   */
  readonly onFatal?: (error: unknown) => void;
  /**
   * Aborts a start that is waiting for the cluster. `start` then closes everything and rejects with the
   * signal's reason.
   */
  readonly signal?: AbortSignal;
  /**
   * Makes the server fit into this much memory. The `etcd` command passes the limit of its cgroup. It is only
   * for a process that runs one server and little else.
   * @inlineType MemoryLimit
   */
  readonly memoryLimit?: MemoryLimit | undefined;
  /**
   * Fails the start if the default peer port is in use, as the `etcd` command does. Otherwise a single member
   * with the default peer URLs then starts without a peer listener.
   */
  readonly requirePeerPort?: boolean;
}

/** The key of the option with which the `etcd` command turns on the I/O threads. Applications cannot name it. */
export const WITH_IO_THREADS: unique symbol = Symbol("with I/O threads");

/** The options with which the `etcd` command and a test cluster start their members. */
export interface StartOptions extends EmbedOptions {
  readonly [WITH_IO_THREADS]?: boolean;
  /** Called when the ports are bound, before the member contacts its peers. */
  readonly onBound?: (peerPort: number, clientPort: number) => void;
}

export const EMBED_OPTIONS: Readonly<Record<keyof EmbedOptions, true>> = {
  memory: true,
  memoryDisk: true,
  logger: true,
  onFatal: true,
  signal: true,
  memoryLimit: true,
  requirePeerPort: true,
};
