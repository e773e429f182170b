// etcdctl backup: what members have saved into the folder of --backup-dir, or the bucket of --backup-url. It does not ask the members.

import { existsSync } from "node:fs";
import { type Backup, backupOf, backupsIn, fetchBackup } from "#backup";
import { badArgs, ExitCode, ExitError, orExit } from "../../command/command.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import type { Host } from "../host.js";

export const BACKUP: CtlCommand = {
  args: "<subcommand>",
  children: [
    {
      name: "list",
      args: "[folder or s3://bucket/prefix]",
      short:
        "Lists the backups in a folder or bucket, the newest first; by default in $ETCD_BACKUP_DIR or $ETCD_BACKUP_URL",
      example: "  etcdctl backup list /backup -w table",
      run: list,
    },
    {
      name: "get",
      args: "<name> [folder or s3://bucket/prefix]",
      short: "Copies a backup into the current folder, and compares its SHA-256",
      example: "  etcdctl backup get etcd-cdf818194e3a8c32-20260102T030405Z.db s3://backups/etcd",
      run: get,
    },
  ],
};

async function list({ args, host }: Context): Promise<Output> {
  const place = placeOf(args, host);
  if (place === undefined) throw badArgs("backup list expects one argument [folder or s3://bucket/prefix]");
  const failure = "cannot read the folder of the backups: ";
  const backups = await orExit(ExitCode.IO, () => backupsIn(place), failure);
  return {
    kind: "answer",
    table: {
      header: ["name", "time", "size", "cluster id"],
      rows: backups.map((one) => [one.name, timeOf(one), String(one.bytes), one.clusterId]),
    },
    json: () => backups.map((one) => ({ ...one, madeAt: timeOf(one) })),
  };
}

async function get({ args, host, streams }: Context): Promise<undefined> {
  const [name, ...others] = args;
  const place = placeOf(others, host);
  if (name === undefined || place === undefined)
    throw badArgs(
      "backup get expects the name of a backup, and the folder or s3://bucket/prefix that has it",
    );
  if (backupOf(name, 0) === undefined)
    throw badArgs(`${JSON.stringify(name)} is not the name of a backup: "etcdctl backup list" shows them`);
  if (existsSync(name)) throw new ExitError(ExitCode.IO, `${name} exists in this folder`);
  await orExit(ExitCode.IO, () => fetchBackup(place, name, name));
  streams.out(`Backup saved at ${name}\n`);
}

/** The folder or bucket that is given, or else that of the members; undefined without any. */
function placeOf(args: readonly string[], { env }: Host): string | undefined {
  const place = args[0] ?? env["ETCD_BACKUP_DIR"] ?? env["ETCD_BACKUP_URL"] ?? "";
  return args.length > 1 || place === "" ? undefined : place;
}

function timeOf({ madeAt }: Backup): string {
  return new Date(madeAt).toISOString().replace(".000", "");
}
