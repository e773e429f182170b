// Tests the diagnosis of neglected maintenance, and of resources that the members' machines lack.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { type ClientHttp2Session, connect } from "node:http2";
import { join } from "node:path";
import { expect } from "vitest";
import { Client, fetchPage } from "#client";
import { Program } from "../../ecosystem/applications/support.js";
import { eventually, have } from "../../support/index.js";
import { type DiagnosedCluster, USER } from "./diagnosed-cluster.js";
import { type Fault, plantInTurn, removeAsAdvised, type } from "./plant-in-turn.js";

/**
 * A member of three needs half of them, and leaves the others to its clients. They do not suffice for a start
 * beside a fourth member, so this fault must not be next to one that adds a member.
 */
const DESCRIPTORS = 90;
const OCCUPIED_MS_MAX = 300_000;
/** Closes the connections of `occupy`. */
let vacate = async (): Promise<void> => {};

/**
 * Opens connections that stay open, and more whenever the member closes those that only its start needed,
 * which takes it up to 5 s.
 */
function occupy(cluster: DiagnosedCluster, place: number): void {
  const files = `/proc/${cluster.pidOf(place)}/fd`;
  const connections: ClientHttp2Session[] = [];
  let isOver = false;
  const occupying = eventually(
    "the fault is mended",
    async () => {
      while (!isOver && readdirSync(files).length < 0.87 * DESCRIPTORS) {
        const connection = connect(cluster.endpoints[place], { ca: readFileSync(cluster.file("ca.pem")) });
        connections.push(connection);
        await once(connection, "remoteSettings");
      }
      return isOver;
    },
    OCCUPIED_MS_MAX,
  );
  vacate = async () => {
    isOver = true;
    await occupying;
    for (const connection of connections) connection.destroy();
  };
}

async function removeLast(cluster: DiagnosedCluster): Promise<void> {
  await type(cluster, `etcdctl member remove ${(await cluster.idOf(3)).toString(16)}`);
  await cluster.removePlace();
}

/** What `faketime` loads into a program. That program itself would stay between the test and the member. */
function fakeTime(): string {
  return execFileSync("faketime", ["now", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim();
}

const DISK_BYTES = 200 << 20;
/** So much that the log finds no room for another segment of 64 MB. */
const FILLING_BYTES = 130 << 20;

/** Writes until member m2 has no space for its next WAL segment. */
async function fill(cluster: DiagnosedCluster): Promise<void> {
  const client = cluster.client();
  const tls = { ca: cluster.authority.cert };
  const options = { endpoint: cluster.endpoints[0] };
  try {
    while (!(await fetchPage(cluster.endpoints[2], "/metrics", tls)).text.includes("\netcd_disk_full 1"))
      await client.kv.put("k", Buffer.alloc(1_000_000), options).catch((error: Error) => {
        expect(error.message).toContain("space exceeded");
      });
  } finally {
    client.close();
  }
}

const INODES = 2000;

/** Creates files until only a few inodes are left, which still lets the member work. */
function useUpInodes(directory: string): void {
  mkdirSync(directory);
  for (let i = 0; statfsSync(directory).ffree > 10; i++) writeFileSync(join(directory, String(i)), "");
}

const LEAKED = 10_000;
let leaking: Client | undefined;

/** Creates watchers on one stream, and never cancels them. */
function leakWatchers(cluster: DiagnosedCluster): void {
  leaking = new Client({ endpoints: [cluster.endpoints[0]], tls: { ca: cluster.authority.cert }, ...USER });
  for (let i = 0; i < LEAKED; i++) leaking.watch.create("idle");
}

/** Runs `work` for the lease ids from 1 to LEAKED, a thousand at a time. */
async function forLeases(
  cluster: DiagnosedCluster,
  work: (client: Client, id: bigint) => Promise<unknown>,
): Promise<void> {
  const client = cluster.client();
  for (let first = 1; first <= LEAKED; first += 1000)
    await Promise.all(Array.from({ length: 1000 }, (_, i) => work(client, BigInt(first + i))));
  client.close();
}

const ROUND_TRIP_MS = 300;
const SYNC_US = 200_000;
let slowDisk: Program | undefined;

/** So much that the last syncs are new ones. */
async function write(cluster: DiagnosedCluster): Promise<void> {
  const client = cluster.client();
  for (let i = 0; i < 20; i++) await client.kv.put("k", "v");
  client.close();
}

const FAULTS: readonly Fault[] = [
  {
    how: "a member was added and does not start",
    cause: "EtcdMemberUnstarted",
    plant: (cluster) => cluster.add(),
    mend: async (cluster) => {
      await removeAsAdvised(cluster);
      await cluster.removePlace();
    },
  },
  {
    how: "one member runs another build",
    cause: "EtcdVersionsDiffer",
    plant: (cluster) => cluster.run(1, { bin: cluster.otherBuild() }),
    mend: (cluster) => cluster.run(1),
  },
  {
    how: "a learner has all data",
    cause: "EtcdLearnerReady",
    plant: async (cluster) => cluster.run(await cluster.add({ learner: true })),
    mend: async (cluster, command) => {
      await type(cluster, command);
      await removeLast(cluster);
    },
  },
  {
    how: "the clock of a member is ahead",
    cause: "EtcdClock",
    needs: "faketime",
    // A member that is ahead by more than the TTL of a token would also end the console's session.
    plant: (cluster) => cluster.run(1, { wrapper: ["env", `LD_PRELOAD=${fakeTime()}`, "FAKETIME=+1m"] }),
    mend: (cluster) => cluster.run(1),
  },
  {
    how: "there are four members",
    cause: "EtcdEvenSize",
    plant: async (cluster) => cluster.run(await cluster.add()),
    mend: removeLast,
  },
  {
    how: "a downgrade was enabled and not finished",
    cause: "EtcdDowngradeUnfinished",
    plant: (cluster) =>
      eventually("the version is decided", async () => {
        await type(cluster, "etcdctl downgrade enable 3.6");
        return true;
      }),
    mend: type,
  },
  {
    how: "the disk of a member is full",
    cause: "EtcdDiskFull",
    needs: "mount",
    plant: async (cluster) => {
      writeFileSync(join(cluster.diskOf(2), "other"), Buffer.alloc(FILLING_BYTES));
      await fill(cluster);
    },
    mend: (cluster) => rmSync(join(cluster.diskOf(2), "other")),
  },
  {
    how: "a client never cancels its watches",
    cause: "EtcdWatcherLeak",
    plant: leakWatchers,
    mend: () => leaking?.close(),
  },
  {
    how: "a member runs out of file descriptors",
    cause: "EtcdFileDescriptors",
    plant: async (cluster) => {
      await cluster.run(2, { wrapper: ["prlimit", `--nofile=${DESCRIPTORS}:${DESCRIPTORS}`] });
      occupy(cluster, 2);
    },
    mend: async (cluster) => {
      await vacate();
      await cluster.run(2);
    },
  },
  {
    how: "a client grants leases and never uses them",
    cause: "EtcdLeaseLeak",
    plant: (cluster) => forLeases(cluster, (client, id) => client.lease.grant(3600, { id })),
    mend: (cluster) => forLeases(cluster, (client, id) => client.lease.revoke(id)),
  },
  {
    how: "a file system runs out of inodes",
    cause: "EtcdInodesExhausted",
    needs: "mount",
    plant: (cluster) => useUpInodes(join(cluster.diskOf(2), "many")),
    mend: (cluster) => rmSync(join(cluster.diskOf(2), "many"), { recursive: true }),
  },
  {
    how: "a member is far away",
    cause: "EtcdSlowLink",
    plant: (cluster) => {
      for (const other of [0, 2]) cluster.network.delay(1, other, ROUND_TRIP_MS);
    },
    mend: (cluster) => cluster.network.heal(),
  },
  {
    how: "the disk of a member is slow",
    cause: "EtcdSlowLog",
    needs: "strace",
    plant: async (cluster) => {
      slowDisk = new Program([
        ...["strace", "-f", "-p", String(cluster.pidOf(1)), "-o", "/dev/null"],
        // With O_DSYNC, the write of the WAL includes its fsync.
        ...["-e", "trace=pwrite64,fdatasync", "-e", `inject=pwrite64,fdatasync:delay_enter=${SYNC_US}`],
      ]);
      await write(cluster);
    },
    mend: async (cluster) => {
      await slowDisk?.end("SIGINT");
      await write(cluster);
    },
  },
  {
    how: "the disk of a member is lost",
    cause: "EtcdMemberDown",
    plant: (cluster) => cluster.stop(0),
    mend: async (cluster) => {
      await removeAsAdvised(cluster);
      await cluster.replace(0);
    },
  },
];

plantInTurn(FAULTS, {
  prepare: (cluster) => {
    if (!have("mount")) return;
    execFileSync("mount", [
      "-t",
      "tmpfs",
      "-o",
      `size=${DISK_BYTES},nr_inodes=${INODES}`,
      "none",
      cluster.diskOf(2),
    ]);
    cluster.onEnd(() => execFileSync("umount", ["--lazy", cluster.diskOf(2)]));
  },
});
