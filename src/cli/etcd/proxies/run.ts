// Runs `etcd gateway start` or `etcd grpc-proxy start` as a process that serves until a signal terminates it.
// These commands use etcdctl's flag syntax, and read neither environment variables nor a configuration file.

import { ExitCode } from "#base";
import { defaultConfig } from "#embed";
import type { Command, CommandBody } from "../../command/command.js";
import { execute } from "../../command/execute.js";
import { exit, PROCESS_STREAMS } from "../../command/process.js";
import type { FlagValues } from "../../flags/index.js";
import { notifyReady } from "../notify.js";
import { createProcessLogger } from "../process-logger.js";

export const PROXIES: Command<FlagValues> = {
  name: "etcd",
  short: "Starts etcd, or a proxy of it.",
  children: [
    proxy(
      "gateway",
      "Forwards TCP connections to the members of a cluster",
      async () => (await import("./gateway.js")).GATEWAY,
    ),
    proxy(
      "grpc-proxy",
      "Serves many clients over few connections to a cluster",
      async () => (await import("./grpc-proxy.js")).GRPC_PROXY,
    ),
  ],
};

function proxy(name: string, short: string, load: () => Promise<CommandBody<FlagValues>>) {
  return {
    name,
    short,
    children: [{ name: "start", short: "Runs this proxy until a signal stops it", load }],
  };
}

/** Exits the process unless a proxy was started. */
export async function runProxy(args: readonly string[]): Promise<void> {
  let isServing = false;
  const code = await execute(
    {
      root: PROXIES,
      run: async ({ path, flags }) => {
        await path[path.length - 1].run?.(flags);
        isServing = true;
      },
    },
    args,
    PROCESS_STREAMS,
  );
  if (code !== ExitCode.Success || !isServing) await exit(code);
  notifyReady(process.env, createProcessLogger(defaultConfig()));
}
