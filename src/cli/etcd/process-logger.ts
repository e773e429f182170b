// The log of a process that is all etcd's.

import { createLogger, type ZapShapedLogger } from "#observability";
import { stopWithoutReader } from "../command/process.js";

/** Also logs the warnings of Node and of libraries, as lines like the others. They stay on standard error: one may be about a log file. */
export function createProcessLogger(config: Parameters<typeof createLogger>[0]): ZapShapedLogger {
  const logger = createLogger(config, stopWithoutReader);
  const { logLevel, logFormat } = config;
  const warnings = createLogger({ logLevel, logFormat, logOutputs: ["stderr"] });
  process.removeAllListeners("warning");
  process.on("warning", ({ name, message }) => warnings.warn(message, { kind: name }));
  return logger;
}
