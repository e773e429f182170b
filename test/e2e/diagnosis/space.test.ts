// Tests the diagnosis of faults in quotas, alarms and backups.

import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { create } from "@bufbuild/protobuf";
import { rpcpb } from "#proto";
import { eventually } from "../../support/index.js";
import type { DiagnosedCluster } from "./diagnosed-cluster.js";
import { type Fault, plantInTurn, removeAsAdvised, type } from "./plant-in-turn.js";

const QUOTA_BYTES = 4 << 20;
const VALUE = Buffer.alloc(50_000, "x");

/** Writes one key again and again, so that compaction frees all but the last value. */
async function write(cluster: DiagnosedCluster, isEnough: (dbSize: number) => boolean): Promise<void> {
  const client = cluster.client();
  try {
    while (!isEnough((await client.maintenance.status()).dbSize)) await client.kv.put("k", VALUE);
  } finally {
    client.close();
  }
}

async function raise(cluster: DiagnosedCluster, place: number, alarm: rpcpb.AlarmType): Promise<void> {
  const client = cluster.client();
  const action = rpcpb.AlarmRequest_AlarmAction.ACTIVATE;
  const request = { action, memberID: await cluster.idOf(place), alarm };
  await client.call(rpcpb.Maintenance.method.alarm, create(rpcpb.AlarmRequestSchema, request));
  client.close();
}

async function aBackup(cluster: DiagnosedCluster): Promise<void> {
  const isThere = async (): Promise<boolean> =>
    readdirSync(cluster.file("backups")).some((name) => name.endsWith(".db"));
  await eventually("a backup", isThere);
}

const FAULTS: readonly Fault[] = [
  {
    how: "the quota is nearly used up",
    cause: "EtcdQuotaNearlyUsed",
    plant: (cluster) => write(cluster, (dbSize) => dbSize > 0.85 * QUOTA_BYTES),
    mend: type,
  },
  {
    how: "a member has another quota",
    cause: "EtcdQuotasDiffer",
    plant: (cluster) => cluster.run(2, { flags: { "quota-backend-bytes": 2 * QUOTA_BYTES } }),
    mend: (cluster) => cluster.run(2),
  },
  {
    how: "an alarm is on without a reason",
    cause: "EtcdAlarmLeft",
    plant: (cluster) => raise(cluster, 1, rpcpb.AlarmType.NOSPACE),
    mend: type,
  },
  {
    how: "the folder of backups is missing",
    cause: "EtcdNoBackup",
    plant: (cluster) =>
      cluster.run(0, { flags: { "backup-dir": cluster.file("backups"), "backup-interval": "4s" } }),
    mend: (cluster) => mkdirSync(cluster.file("backups")),
  },
  {
    how: "the quota is used up",
    cause: "EtcdNoSpace",
    plant: async (cluster) => {
      const refusal = await write(cluster, () => false).catch((error: Error) => error.message);
      if (!String(refusal).includes("space exceeded")) throw new Error(String(refusal));
    },
    mend: type,
  },
  {
    how: "the folder of backups has gone",
    cause: "EtcdBackupOld",
    plant: async (cluster) => {
      await aBackup(cluster);
      rmSync(cluster.file("backups"), { recursive: true });
    },
    mend: async (cluster) => {
      mkdirSync(cluster.file("backups"));
      await aBackup(cluster);
      await cluster.run(0);
    },
  },
  {
    how: "the data of a member differs from the others'",
    cause: "EtcdCorrupt",
    plant: (cluster) => raise(cluster, 1, rpcpb.AlarmType.CORRUPT),
    mend: async (cluster) => {
      await removeAsAdvised(cluster);
      await cluster.replace(1);
      await type(cluster, "etcdctl alarm disarm");
    },
  },
];

plantInTurn(FAULTS, { flags: { "quota-backend-bytes": QUOTA_BYTES } });
