// Options of functions. Those that do not exist are refused: a misspelt `memory` would otherwise write to disk.

import { ConfigError } from "#config";
import type { ZapShapedLogger } from "#observability";
import type { MemoryDisk } from "#storage";

/** The names of all options of `T`. The compiler refuses a list that lacks one. */
export type Names<T> = { readonly [Name in keyof Required<T>]: true };

/** @param what the function that `options` are for */
export function checkNames(options: object, known: object, what: string): void {
  for (const name of Object.keys(options)) {
    if (!(name in known))
      throw new ConfigError(
        `${what} has no option ${JSON.stringify(name)}; it has ${Object.keys(known).join(", ")}`,
      );
  }
}

export interface EmbedOptions {
  /** Keeps everything in memory and writes nothing to disk; what was stored ends with the server. For tests. */
  readonly memory?: boolean;
  /** With `memory`: what an earlier server has stored, to go on from there. */
  readonly memoryDisk?: MemoryDisk;
  /** Takes the log, in place of what the `log` settings say. */
  readonly logger?: ZapShapedLogger;
  /** The server has stopped by itself because it could not trust its state or its disk any more. `stop` lets go of what it has open. */
  readonly onFatal?: (error: unknown) => void;
  /** Ends a start that waits for the cluster: `start` then closes everything and rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

export const EMBED_OPTIONS: Names<EmbedOptions> = {
  memory: true,
  memoryDisk: true,
  logger: true,
  onFatal: true,
  signal: true,
};
