// Creates the data directory of a member whose cluster seems to have run for a long time. At 1,000 writes a
// second, the Raft index and the revision pass 2^32 after 50 days, which no test reaches by writing.

import { join } from "node:path";
import { uint64Bytes, utf8 } from "../../../dist/base/index.js";
import { HardState, Snapshot } from "../../../dist/proto/index.js";
import {
  NodeDisk,
  openDatabaseFile,
  rewriteDatabase,
  Snapshotter,
  Wal,
  WalSnapshot,
} from "../../../dist/storage/index.js";
import { runTool } from "./tool.mjs";

export const BOUNDARY = 2 ** 32;
const START = BOUNDARY - 1000;
const TERM = 70_000;

/** @param {Record<string, string>} env the member's settings @returns {Promise<void>} */
export async function createAgedMember(env) {
  const empty = `${env.ETCD_DATA_DIR}-empty.db`;
  await rewriteDatabase(new NodeDisk(), [], empty);
  await runTool("etcdutl", [
    ...["snapshot", "restore", empty, "--skip-hash-check", `--bump-revision=${START}`, "--mark-compacted"],
    `--name=${env.ETCD_NAME}`,
    `--data-dir=${env.ETCD_DATA_DIR}`,
    `--initial-cluster=${env.ETCD_INITIAL_CLUSTER}`,
    `--initial-cluster-token=${env.ETCD_INITIAL_CLUSTER_TOKEN}`,
    `--initial-advertise-peer-urls=${env.ETCD_INITIAL_ADVERTISE_PEER_URLS}`,
  ]);
  await advanceLog(join(env.ETCD_DATA_DIR, "member"));
  await advanceDatabase(join(env.ETCD_DATA_DIR, "member/snap/db"));
}

/** Has the effect of a Raft snapshot from a leader. @param {string} member */
async function advanceLog(member) {
  const [disk, walDirectory] = [new NodeDisk(), join(member, "wal")];
  const snapshotter = new Snapshotter(disk, join(member, "snap"));
  const { index, term, confState, data } = await snapshotter.findNewest(walDirectory);
  const { wal } = await Wal.open(disk, walDirectory, new WalSnapshot(index, term, confState));
  await snapshotter.save(new Snapshot(START, TERM, confState, data));
  await wal.saveSnapshot(new WalSnapshot(START, TERM, confState), new HardState(TERM, 0n, START));
  await wal.close();
}

/** @param {string} path */
async function advanceDatabase(path) {
  const source = openDatabaseFile(path);
  const entries = [
    { bucket: "meta", key: utf8("consistent_index"), value: uint64Bytes(START) },
    { bucket: "meta", key: utf8("term"), value: uint64Bytes(TERM) },
  ];
  await rewriteDatabase(new NodeDisk(), source.records(), path, { entries }).finally(() => source.close());
}
