// `etcdutl snapshot restore`, `status` and `verify`, which create a data directory from a snapshot file,
// print its hash and size, or test that it can be restored. This file has their flags and output; the work is
// done in #backup and #offline.

import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { splitAddresses } from "#base";
import { size } from "#diagnosis";
import { badArgs, type CommandBody } from "../command/command.js";
import { type Flag, flag, IDENTITY } from "../flags/index.js";
import type { Context } from "./context.js";

const DEFAULT_NAME = "default";
const DEFAULT_PEER_URL = "http://localhost:2380";

const SKIP_HASH_CHECK: Flag = flag(
  "skip-hash-check",
  false,
  "Ignore snapshot integrity hash value (required if copied from data directory)",
);

// biome-ignore format: a table, one flag a line
const RESTORE_FLAGS: readonly Flag[] = [
  flag("data-dir", "", "Path to the output data directory"),
  flag("wal-dir", "", "Path to the WAL directory (use --data-dir if none given)"),
  flag("initial-cluster", `${DEFAULT_NAME}=${DEFAULT_PEER_URL}`, "Initial cluster configuration for restore bootstrap"),
  flag("initial-cluster-token", "etcd-cluster", "Initial cluster token for the etcd cluster during restore bootstrap"),
  flag("initial-advertise-peer-urls", DEFAULT_PEER_URL, "List of this member's peer URLs to advertise to the rest of the cluster"),
  flag("name", DEFAULT_NAME, "Human-readable name for this member"),
  SKIP_HASH_CHECK,
  IDENTITY,
  flag("initial-memory-map-size", 10_737_418_240, "Initial memory map size of the database in bytes. It uses the default value if not defined or defined to 0", { type: "uint" }),
  flag("bump-revision", 0, "How much to increase the latest revision after restore", { type: "uint" }),
  flag("mark-compacted", false, "Mark the latest revision after restore as the point of scheduled compaction (required if --bump-revision > 0, disallowed otherwise)"),
];

const IN_A_BUCKET = "The file may also be a backup in an S3 bucket: s3://BUCKET/PREFIX/NAME.\n";

export const SNAPSHOT: CommandBody<Context> = {
  children: [
    {
      name: "restore",
      short: "Restores an etcd member snapshot to an etcd directory",
      args: "<filename> --data-dir {output dir} [options]",
      long: `Restores an etcd member snapshot to an etcd directory. ${IN_A_BUCKET}`,
      flags: RESTORE_FLAGS,
      run: restore,
    },
    {
      name: "status",
      short: "Gets backend snapshot status of a given file",
      args: "<filename>",
      flags: [IDENTITY],
      run: status,
    },
    {
      name: "verify",
      short: "Verifies that a snapshot can be restored",
      args: "<filename>",
      long: `Restores the snapshot into a temporary directory, reads every key as a starting member does, and deletes the
directory again. It prints the revision and the number of keys, users and members. The exit code is 1 if the
snapshot cannot be restored.

The directory is created in $TMPDIR, or else in /tmp, which needs free space for the whole database.
${IN_A_BUCKET}`,
      flags: [SKIP_HASH_CHECK, IDENTITY],
      run: verify,
    },
  ],
};

async function status(context: Context): Promise<undefined> {
  if (context.args.length !== 1) throw badArgs("snapshot status requires exactly one argument");
  const [path] = context.args;
  context.check(path);
  const { snapshotStatus } = await import("#offline");
  const { loadIdentities, withSnapshotFile } = await import("#backup");
  const copy = join(tmpdir(), `etcd-status-${randomUUID()}.db`);
  const identities = await loadIdentities(context.flags.list("identity"));
  const found = await withSnapshotFile(path, copy, snapshotStatus, identities);
  const { hash, revision, totalKey, totalSize, version } = found;
  return context.print(
    { value: hash, text: hash.toString(16), json: "hash", field: "Hash", header: "hash" },
    { value: revision, json: "revision", field: "Revision", header: "revision" },
    { value: totalKey, json: "totalKey", field: "Keys", header: "total keys" },
    { value: totalSize, text: size(totalSize), json: "totalSize", field: "Size", header: "total size" },
    { value: version, json: "version", field: "Version", header: "version" },
  );
}

async function verify(context: Context): Promise<undefined> {
  const path = context.file();
  context.check(path);
  const { loadIdentities, verifySnapshot } = await import("#backup");
  const { revision, keys, users, members } = await verifySnapshot(
    path,
    context.flags.bool("skip-hash-check"),
    await loadIdentities(context.flags.list("identity")),
  );
  return context.print(
    { value: revision, json: "revision", field: "Revision", header: "revision" },
    { value: keys, json: "totalKey", field: "Keys", header: "total keys" },
    { value: users, json: "users", field: "Users", header: "users" },
    { value: members, json: "members", field: "Members", header: "members" },
  );
}

async function restore(context: Context): Promise<undefined> {
  const { args, flags } = context;
  if (args.length !== 1) throw badArgs("snapshot restore requires exactly one argument");
  const bumpRevision = flags.number("bump-revision");
  if (bumpRevision > 0 !== flags.bool("mark-compacted")) {
    throw badArgs("--mark-compacted required if --revision-bump > 0");
  }
  const { loadIdentities, restoreSnapshot } = await import("#backup");
  const name = flags.text("name");
  const options = {
    snapshotPath: args[0],
    identities: await loadIdentities(flags.list("identity")),
    dataDir: flags.text("data-dir") || `${name}.etcd`,
    walDir: flags.text("wal-dir"),
    name,
    initialCluster: flags.text("initial-cluster"),
    initialClusterToken: flags.text("initial-cluster-token"),
    peerUrls: splitAddresses(flags.text("initial-advertise-peer-urls")),
    skipHashCheck: flags.bool("skip-hash-check"),
    bumpRevision,
  };
  await restoreSnapshot(options, await context.logger());
}
