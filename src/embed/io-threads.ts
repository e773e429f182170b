// Starts the I/O threads of the `etcd` command (rpc/DESIGN.md).

import { closeSync } from "node:fs";
import type { Logger } from "#base";
import { IO_THREADS } from "#config";
import { IoThreads } from "#rpc";
import { callLibc, startThread } from "#storage";

const F_DUPFD_CLOEXEC = 1030;
/** The file descriptors of the threads' event loops, and their copies of two ports. */
export const IO_THREAD_FILES = 8 * IO_THREADS;

export function startIoThreads(logger: Logger): IoThreads {
  logger.info("starting I/O threads for the client ports", { threads: IO_THREADS });
  return new IoThreads(IO_THREADS, {
    start: (memory) => startThread("io-worker", memory),
    duplicate: (fd) => callLibc("fcntl", fd, F_DUPFD_CLOEXEC, 0),
    closeDescriptor: closeSync,
    // The command logs an uncaught error, and exits.
    onDeath(error) {
      throw error;
    },
    logger,
  });
}
