// The scenario of default-peer-port.test.ts. It needs a network of its own, where port 2380 is free.

import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { defaultConfig, Etcd } from "#embed";
import { rpcpb } from "#proto";

execFileSync("ip", ["link", "set", "lo", "up"]);
process.chdir(process.argv[2]);

/**
 * Starts a member as the README of 0.1.0 did.
 * @param {string} dataDir
 * @param {import("#embed").EtcdSettings} changes
 * @returns {Promise<Etcd>}
 */
function start(dataDir, changes = {}) {
  return Etcd.start({
    ...defaultConfig(),
    dataDir,
    listenClientUrls: ["http://127.0.0.1:0"],
    logLevel: "error",
    ...changes,
  });
}

/**
 * @param {Promise<Etcd>} starting
 * @returns {Promise<string>}
 */
function outcomeOf(starting) {
  return starting
    .then((etcd) => etcd.client().kv.put("k", "v"))
    .then(
      () => "serves",
      (error) => error.message,
    );
}

const grown = await start("grown");
await grown
  .client()
  .call(rpcpb.Cluster.method.memberAdd, { peerURLs: ["http://127.0.0.1:1"], isLearner: true });
await grown.stop();

const command = [join(import.meta.dirname, "../../../bin/etcd")];
const outcomes = {
  first: await outcomeOf(start("first")),
  peerStatus: (await fetch("http://localhost:2380/version")).status,
  second: await outcomeOf(start("second")),
  grown: await outcomeOf(start("grown")),
  listed: await outcomeOf(
    start("listed", { initialCluster: "default=http://localhost:2380,b=http://localhost:1" }),
  ),
  command: spawnSync(process.execPath, command, { encoding: "utf8", timeout: 60_000 }).stderr,
};
process.stdout.write(JSON.stringify(outcomes), () => process.exit());
