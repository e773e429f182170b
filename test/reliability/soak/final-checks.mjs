// Checks the soak's cluster after its loads have stopped: the keys of each member, and the last backup.

import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { backupsIn } from "../../../dist/backup/backup-files.js";
import { Client, utf8Text } from "../../../dist/client/index.js";
import { eventually, newMember, newPlaces } from "../../support/harness.mjs";
import { BOUNDARY } from "./aged.mjs";
import { metricsOf } from "./sample.mjs";
import { runTool } from "./tool.mjs";
import { digestOf } from "./writer.mjs";

/** @typedef {import("./cluster.mjs").Cluster} Cluster */
/** @typedef {import("../../../dist/client/index.js").GetResponse} GetResponse */

const TIMEOUT_MS = 300_000;

/**
 * @param {Cluster} cluster
 * @param {import("./writer.mjs").Writer} writer
 * @param {import("./watches.mjs").Observer[]} observers
 * @returns {Promise<void>}
 */
export async function runFinalChecks(cluster, writer, observers) {
  const { root, members } = cluster;
  await eventually("all leases expire", async () => (await root.lease.leases()).leases.length === 0);
  const final = await readAll(root);
  writer.check(final.kvs);
  for (const member of members) {
    assert.deepEqual(
      contentOf(await readAll(root, member.endpoint)),
      contentOf(final),
      `${member.name} has other keys`,
    );
    const isCompacted = async () =>
      (await metricsOf(member)).get("etcd_debugging_mvcc_compact_revision") > BOUNDARY;
    await eventually(`${member.name} compacts beyond 2^32`, isCompacted, TIMEOUT_MS);
  }
  // From here on, every member has the final state, whichever saves the next backup.
  const settledAtMs = Date.now();
  for (const { header, raftAppliedIndex, errors } of await cluster.statuses()) {
    assert(Math.min(header.revision, raftAppliedIndex) > BOUNDARY, "the run has not crossed 2^32");
    assert.deepEqual(
      errors.filter((error) => error.includes("alarm")),
      [],
    );
  }
  await eventually("the watches reach the last revision", () =>
    observers.every(({ revision }) => revision === final.header.revision),
  );
  const file = join(cluster.directory, "last-backup.db");
  const copyBackup = async () => {
    const [{ name, madeAt }] = await backupsIn(cluster.backups);
    return madeAt > settledAtMs && copyFileSync(join(cluster.backups, name), file);
  };
  await eventually("a backup of the final state is saved", copyBackup, TIMEOUT_MS);
  assert.deepEqual(contentOf(await restore(cluster, file)), contentOf(final), "the backup has other keys");
  console.log(
    `the last backup restores ${final.count} keys at revision 2^32 + ${final.header.revision - BOUNDARY}`,
  );
}

/**
 * @param {Cluster} cluster
 * @param {string} file
 * @returns {Promise<GetResponse>} what a member serves from it
 */
async function restore({ directory, rootPassword }, file) {
  const [place] = await newPlaces(["restored"]);
  const dataDir = join(directory, place.name);
  await runTool("etcdutl", [
    ...["snapshot", "restore", file, `--data-dir=${dataDir}`, `--name=${place.name}`],
    `--initial-cluster=${place.initialCluster}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${place.peerPort}`,
  ]);
  const member = await newMember("process", [], dataDir, place).start();
  const client = new Client({
    endpoints: [member.clientUrl],
    username: "root",
    password: rootPassword,
    callTimeoutMs: 20_000,
  });
  try {
    assert((await eventually("root logs in", () => client.auth.status())).enabled, "the backup lacks RBAC");
    return await readAll(client);
  } finally {
    client.close();
    await member.kill();
  }
}

/** @param {Client} client @param {string} [endpoint] @returns {Promise<GetResponse>} */
function readAll(client, endpoint) {
  return eventually("all keys are read", () => client.kv.get("/", { prefix: true, endpoint }));
}

/** @param {GetResponse} response @returns {{ revision: number, keys: string[] }} */
function contentOf({ header, kvs }) {
  const keys = kvs.map((kv) =>
    [utf8Text(kv.key), digestOf(kv.value), kv.createRevision, kv.modRevision, kv.version].join(" "),
  );
  return { revision: header.revision, keys };
}
