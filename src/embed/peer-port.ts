// Applications and their tests embed several single members side by side without choosing peer ports. Such a
// member has no peers, so it starts without a peer listener if the default port is taken.

import { errorCode, type Logger } from "#base";
import { DEFAULT_LISTEN_PEER_URL, type EtcdConfig, splitInitialCluster } from "#config";
import type { Listeners } from "./listeners.js";

export interface Bound {
  readonly listeners: Listeners;
  /** Why there is no peer listener. The caller must throw it if the data directory names other members. */
  readonly peerError?: Error;
}

/** @param isRequired whether a peer port that is taken always fails the start */
export async function bindWithOptionalPeerPort(
  config: EtcdConfig,
  isRequired: boolean,
  logger: Logger,
  bind: (config: EtcdConfig) => Promise<Listeners>,
): Promise<Bound> {
  try {
    return { listeners: await bind(config) };
  } catch (error) {
    const isTaken = error instanceof Error && errorCode(error.cause) === "EADDRINUSE";
    if (!isTaken || isRequired || expectsPeers(config)) throw error;
    // This fails again if another port was the cause.
    const listeners = await bind({ ...config, listenPeerUrls: [] });
    logger.warn("the default peer port is in use, so no member can join this one; set listenPeerUrls", {
      error,
    });
    return { listeners, peerError: error };
  }
}

function expectsPeers(config: EtcdConfig): boolean {
  const listedUrls = [...splitInitialCluster(config.initialCluster).values()].flat();
  return (
    config.listenPeerUrls.join() !== DEFAULT_LISTEN_PEER_URL ||
    listedUrls.join() !== DEFAULT_LISTEN_PEER_URL ||
    config.initialClusterState !== "new" ||
    config.discovery.token !== "" ||
    config.discoverySrv !== "" ||
    config.autoJoin
  );
}
