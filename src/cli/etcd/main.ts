// The entry point of the `etcd` command. If the first argument is `gateway` or `grpc-proxy`, it runs that
// proxy. Otherwise it parses the configuration (arguments.ts), opens the log, and runs a member (run.ts).

import { withoutPasswords } from "#config";
import { defaultConfig, type EtcdConfig } from "#embed";
import type { ZapShapedLogger } from "#observability";
import { BUILD } from "#proto";
import {
  exit,
  outliveTerminal,
  PROCESS_STREAMS,
  rawArguments,
  requireSupportedNode,
} from "../command/process.js";
import { type ParsedArguments, parseArguments } from "./arguments.js";
import { checkBitnami } from "./bitnami.js";
import { enlargeThreadPool } from "./node-internals.js";
import { createProcessLogger } from "./process-logger.js";
import { runMember } from "./run.js";

enlargeThreadPool();

const args = rawArguments();
void main();

async function main(): Promise<void> {
  requireSupportedNode();
  outliveTerminal();
  if (args[0] === "gateway" || args[0] === "grpc-proxy") {
    const { runProxy } = await import("./proxies/run.js");
    return runProxy(args);
  }
  return run(parseArguments(args, process.env, BUILD));
}

async function run(parsed: ParsedArguments): Promise<void> {
  if (parsed.kind === "print") {
    PROCESS_STREAMS.err(parsed.stderr);
    PROCESS_STREAMS.out(parsed.stdout);
    return exit(parsed.code);
  }
  const logger = parsed.kind === "config" ? openLogger(parsed.config) : createProcessLogger(defaultConfig());
  for (const { level, message, fields } of parsed.notices) logger[level](message, fields);
  if (parsed.kind === "fatal") process.exit(1);
  logger.info("Running: ", { args: ["etcd", ...withoutPasswords(args)], build: BUILD });
  if (parsed.kind === "invalid") logger.warn("failed to verify flags", { error: parsed.reason });
  else {
    const verdict = checkBitnami(parsed.config, process.env);
    if ("config" in verdict) {
      if (verdict.warning !== undefined) logger.warn(verdict.warning);
      return runMember(verdict.config, logger);
    }
    logger.fatal("failed to start etcd", { error: verdict.error });
  }
  process.exit(1);
}

function openLogger(config: EtcdConfig): ZapShapedLogger {
  try {
    return createProcessLogger(config);
  } catch (error) {
    createProcessLogger(defaultConfig()).fatal("failed to open the log outputs", {
      outputs: config.logOutputs,
      error,
    });
    process.exit(1);
  }
}
