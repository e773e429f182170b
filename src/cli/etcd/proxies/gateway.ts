// The command `etcd gateway start`, which runs a TCP proxy that forwards each connection to one of the
// cluster's members. This file has its flags; the gateway itself is in #proxy.

import { ExitCode, orExit } from "#base";
import { defaultConfig } from "#embed";
import { type Discovery, startGateway } from "#proxy";
import { readPem } from "../../command/client-certificates.js";
import type { CommandBody } from "../../command/command.js";
import { type Flag, type FlagValues, flag, parseEndpoints, SECOND } from "../../flags/index.js";
import { createProcessLogger } from "../process-logger.js";

/** The flags that both proxies have: where to listen, and how to find the cluster. */
export const COMMON_FLAGS: readonly Flag[] = [
  flag("listen-addr", "127.0.0.1:23790", "HOST:PORT at which clients connect"),
  flag("discovery-srv", "", "find the endpoints in the DNS SRV records of this domain"),
  flag("discovery-srv-name", "", "suffix of the service name in the SRV records of --discovery-srv"),
  flag(
    "insecure-discovery",
    false,
    "use the endpoints that --discovery-srv finds without verifying their certificates",
  ),
  flag(
    "endpoints",
    ["127.0.0.1:2379"],
    "client URLs or HOST:PORT addresses of the members, separated by commas",
    { parse: parseEndpoints },
  ),
];

/** @param trustedCa the CA that verifies the discovered members */
export function discoveryOf(flags: FlagValues, trustedCa: Discovery["trustedCa"]): Discovery {
  return {
    discoverySrv: flags.text("discovery-srv"),
    discoverySrvName: flags.text("discovery-srv-name"),
    insecureDiscovery: flags.bool("insecure-discovery"),
    trustedCa,
  };
}

export const GATEWAY: CommandBody<FlagValues> = {
  // biome-ignore format: a table, one flag a line
  flags: [
    ...COMMON_FLAGS,
    flag("trusted-ca-file", "", "file with the CAs that sign the certificates of the endpoints that --discovery-srv finds"),
    flag("retry-delay", 60 * SECOND, "accepted for compatibility, but has no effect: a member is used again as soon as it serves", { type: "duration" }),
  ],
  run: async (flags): Promise<undefined> => {
    await orExit(ExitCode.Error, async () =>
      startGateway({
        listenAddress: flags.text("listen-addr"),
        endpoints: flags.list("endpoints"),
        ...discoveryOf(flags, readPem(flags.text("trusted-ca-file"))),
        logger: createProcessLogger(defaultConfig()),
      }),
    );
  },
};
