// `etcdctl backup list` and `etcdctl backup get`, which list and download the automatic backups that members
// have saved with --backup-dir or --backup-url. They read the directory or the S3 bucket directly, so they
// also work while the cluster is down.

import { existsSync } from "node:fs";
import {
  backupOf,
  fetchBackup,
  inventoryOf,
  lineageOfBackup,
  loadIdentities,
  type Period,
  periodsOf,
  splitEncoding,
} from "#backup";
import { badArgs, ExitCode, ExitError, formatTime, orExit } from "#base";
import { flag, IDENTITY } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import { periodLines } from "../../print/periods.js";
import type { Context, CtlCommand } from "../context.js";
import type { Host } from "../host.js";

export const BACKUP: CtlCommand = {
  args: "<subcommand>",
  children: [
    {
      name: "list",
      args: "[directory or s3://bucket/prefix]",
      short:
        "Lists the backups in a directory or bucket, newest first; by default those in $ETCD_BACKUP_DIR or $ETCD_BACKUP_URL",
      example: "  etcdctl backup list /backup -w table",
      flags: [
        flag(
          "spans",
          false,
          "list the spans that --backup-continuous can restore, and the gaps, instead of the files",
        ),
      ],
      run: list,
    },
    {
      name: "get",
      args: "<name> [directory or s3://bucket/prefix]",
      short: "Downloads a backup to the current directory, and verifies its SHA-256 checksum",
      example: "  etcdctl backup get etcd-cdf818194e3a8c32-20260102T030405Z.db s3://backups/etcd",
      flags: [IDENTITY],
      run: get,
    },
  ],
};

async function list({ args, flags, host, streams }: Context): Promise<Output> {
  const location = locationOf(args, host);
  if (location === undefined)
    throw badArgs("backup list expects one argument [directory or s3://bucket/prefix]");
  const failure = "cannot list the backups: ";
  const inventory = await orExit(ExitCode.IO, () => inventoryOf(location), failure);
  const { backups } = inventory;
  const periods = periodsOf(inventory);
  if (inventory.warning !== undefined) streams.err(`Warning: ${inventory.warning}\n`);
  if (flags.bool("spans")) return periodsOutput(periods);
  // Programs parse standard output as a list of files, so the spans go to standard error.
  if (periods.length > 0 && flags.text("write-out") !== "json") streams.err(periodLines(periods));
  return {
    kind: "custom",
    table: {
      header: ["name", "time", "size", "cluster id"],
      rows: backups.map((one) => [one.name, formatTime(one.madeAt), String(one.bytes), one.clusterId]),
    },
    json: () =>
      backups.map((one) => ({
        ...one,
        madeAt: formatTime(one.madeAt),
        historyId: lineageOfBackup(inventory.labels, one.name)?.id,
      })),
  };
}

function periodsOutput(periods: readonly Period[]): Output {
  const rows = periods.map(({ kind, from, to, history, clusterId }) => ({
    kind,
    fromTime: formatTime(from.timeMs),
    toTime: formatTime(to.timeMs),
    fromRevision: from.revision,
    toRevision: to.revision,
    history,
    clusterId,
  }));
  return {
    kind: "custom",
    table: {
      header: ["kind", "from time", "to time", "from revision", "to revision", "history", "cluster id"],
      rows: rows.map((row) => Object.values(row).map(String)),
    },
    json: () => rows.map((row, i) => ({ ...row, historyId: periods[i].historyId })),
  };
}

async function get({ args, flags, host, streams }: Context): Promise<undefined> {
  const [name, ...others] = args;
  const location = locationOf(others, host);
  if (name === undefined || location === undefined)
    throw badArgs(
      "backup get expects the name of a backup, and the directory or s3://bucket/prefix that contains it",
    );
  if (backupOf(name, 0) === undefined)
    throw badArgs(`${JSON.stringify(name)} is not the name of a backup: "etcdctl backup list" shows them`);
  const { plainName } = splitEncoding(name);
  if (existsSync(plainName))
    throw new ExitError(ExitCode.IO, `${plainName} already exists in the current directory`);
  const identities = await orExit(ExitCode.IO, () => loadIdentities(flags.list("identity")));
  await orExit(ExitCode.IO, () => fetchBackup(location, name, plainName, identities));
  streams.out(`Backup saved at ${plainName}\n`);
}

/** Returns the directory or bucket from the arguments, or else from the member's environment variables. */
function locationOf(args: readonly string[], { env }: Host): string | undefined {
  const location = args[0] ?? (env["ETCD_BACKUP_DIR"] || env["ETCD_BACKUP_URL"] || "");
  return args.length > 1 || location === "" ? undefined : location;
}
