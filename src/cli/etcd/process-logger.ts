// Creates the logger of a standalone member or proxy. Unlike an embedded member, it owns the whole process,
// so it also takes over Node's warnings, and stops the process when the log's pipe is closed.

import { createLogger, type ZapShapedLogger } from "#observability";
import { stopWithoutReader } from "../command/process.js";

/**
 * Warnings from Node and from libraries are logged in the same format. They always go to standard error,
 * because a warning may be about a log file.
 */
export function createProcessLogger(config: Parameters<typeof createLogger>[0]): ZapShapedLogger {
  const logger = createLogger(config, stopWithoutReader);
  const { logLevel, logFormat } = config;
  const warnings = createLogger({ logLevel, logFormat, logOutputs: ["stderr"] });
  process.removeAllListeners("warning");
  process.on("warning", ({ name, message }) => warnings.warn(message, { kind: name }));
  return logger;
}
