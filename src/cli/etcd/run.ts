// Runs a member as a standalone process until a signal or a fatal error stops it. The exit codes are etcd's.
// After a graceful shutdown the process raises the signal again, so that its parent sees that it was
// terminated by that signal.

import { availableParallelism, totalmem } from "node:os";
import { errorStack, NODE_CLOCK, withDeadline } from "#base";
import { usesIoThreads } from "#config";
import { Etcd, type EtcdConfig, RemovedError, type StartOptions, WITH_IO_THREADS } from "#embed";
import { logFiles, ZapShapedLogger } from "#observability";
import { cgroupV1Cores, hasLibc } from "#storage";
import { SIGPIPE_CODE } from "../command/process.js";
import { findMemoryLimit } from "./memory.js";
import { notifyReady } from "./notify.js";

/** How long to wait for a startup that a signal has aborted. */
const START_MS_MAX = 2000;
/** The limit for a graceful shutdown, after which the process kills itself. */
const STOP_MS_MAX = 30_000;
/** How long a member that has stopped waits for a stalled log output. */
const LOG_MS_MAX = 3000;

export async function runMember(config: EtcdConfig, logger: ZapShapedLogger): Promise<void> {
  endOnDefects(logger);
  let stopping = false;
  let isStarted = false;
  let finishLog = async (): Promise<unknown> => undefined;
  const start = new AbortController();
  const starting = startOrExit(config, logger, start.signal);
  const stopBy = (signal: NodeJS.Signals): void => {
    if (stopping) return;
    stopping = true;
    logger.info("received signal; shutting down", { signal: GO_SIGNAL_NAMES[signal] ?? signal });
    setTimeout(() => process.kill(process.pid, "SIGKILL"), STOP_MS_MAX).unref();
    start.abort();
    // A member that is still starting has acknowledged nothing, so a slow DNS lookup or disk need not be
    // awaited.
    const ended = starting.then((etcd) => etcd?.stop());
    const stopped = isStarted ? ended : withDeadline(ended, NODE_CLOCK, START_MS_MAX);
    stopped.then(
      () => finishLog().then(() => raise(signal)),
      (error: unknown) => {
        logger.error("failed to stop cleanly", { error });
        process.exit(1);
      },
    );
  };
  process.on("SIGTERM", stopBy);
  process.on("SIGINT", stopBy);
  if (logFiles(config.logOutputs).length > 0) process.on("SIGHUP", () => logger.reopen());
  if (config.auditLog) process.on("SIGHUP", () => void starting.then((etcd) => etcd?.reopenAuditLog()));
  if ((await starting) === undefined) return;
  isStarted = true;
  const flush = ZapShapedLogger.writeInBackground(logger);
  process.prependListener("exit", flush);
  // Flushing to a stalled output would block the process, and with it the timer that kills it.
  finishLog = () => withDeadline(flush.drained(), NODE_CLOCK, LOG_MS_MAX, () => process.off("exit", flush));
  notifyReady(process.env, logger);

  function raise(signal: NodeJS.Signals): void {
    // Node ignores SIGPIPE, so use its exit code instead.
    if (signal === "SIGPIPE") process.exit(SIGPIPE_CODE);
    process.removeListener("SIGTERM", stopBy);
    process.removeListener("SIGINT", stopBy);
    process.once("exit", () => process.kill(process.pid, signal)); // This runs after the other exit handlers.
    process.exit();
  }
}

const GO_SIGNAL_NAMES: Readonly<Record<string, string>> = { SIGTERM: "terminated", SIGINT: "interrupt" };

/** After an unexpected error the member's state is unknown, so the process logs the error and exits. */
function endOnDefects(logger: ZapShapedLogger): void {
  const end = (error: unknown): void => {
    logger.fatal("unexpected error", { error, stack: errorStack(error) });
    process.exit(1);
  };
  process.on("uncaughtException", end);
  process.on("unhandledRejection", end);
}

function wantsIoThreads(
  { featureGates }: EtcdConfig,
  logger: ZapShapedLogger,
  limitBytes = Number.POSITIVE_INFINITY,
): boolean {
  const memoryBytes = Math.min(limitBytes, totalmem());
  const cores = Math.min(availableParallelism(), cgroupV1Cores());
  const gate = featureGates["IOThreads"];
  if (!usesIoThreads(gate, { cores, memoryBytes })) return false;
  if (hasLibc("fcntl")) return true;
  if (gate)
    logger.warn("the feature gate IOThreads has no effect, because the threads need Linux and node:ffi");
  return false;
}

/** @returns undefined if `signal` aborted the startup */
async function startOrExit(config: EtcdConfig, logger: ZapShapedLogger, signal: AbortSignal) {
  try {
    const memoryLimit = findMemoryLimit(config.memoryLimitBytes, logger);
    const options: StartOptions = {
      logger,
      signal,
      requirePeerPort: true,
      memoryLimit,
      [WITH_IO_THREADS]: wantsIoThreads(config, logger, memoryLimit?.bytes),
      // The member no longer acknowledges writes, and everything that it has acknowledged is on disk, so
      // there is nothing to clean up. A removed member exits with 0, so that its supervisor does not restart
      // it.
      onFatal: (error) => process.exit(error instanceof RemovedError ? 0 : 1),
    };
    return await Etcd.start(config, options);
  } catch (error) {
    if (signal.aborted) return undefined;
    logger.fatal("failed to start etcd", { error });
    process.exit(1);
  }
}
