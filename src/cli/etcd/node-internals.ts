// The two places where the `etcd` process relies on behavior that Node does not guarantee. It calls V8's
// garbage collector to stay below a memory limit, and it enlarges libuv's thread pool so that a hung disk
// cannot occupy every thread. A member works without either. Both are listed in
// docs/development/node-internals.md.

import { runInNewContext } from "node:vm";
import { errorText, type Logger } from "#base";

/** V8's `gc`. A full collection takes about 20 ms. */
export type Collect = (options?: { type: "minor" }) => void;

/**
 * Returns V8's `gc` function after a trial call, or logs why it is not available. bin/launch.js exposes it
 * with the flag `--expose-gc`, which affects only contexts that are created afterwards.
 */
export function findCollector(logger: Logger): Collect | undefined {
  try {
    const collect = runInNewContext("gc") as Collect;
    collect({ type: "minor" });
    return collect;
  } catch (error) {
    logger.info("V8's garbage collector cannot be called; the member reaches its memory limit sooner", {
      node: process.version,
      error: errorText(error),
    });
    return undefined;
  }
}

/**
 * Each operation on a hung disk occupies a thread of libuv's pool. The default of four would leave none for
 * password hashes, DNS lookups and the log. libuv reads the size when the pool is first used, so this must be
 * called before any asynchronous file operation.
 */
export function enlargeThreadPool(): void {
  process.env["UV_THREADPOOL_SIZE"] ??= "16";
}
