// The commands of etcdutl, which work on files without a running member: defrag, hashkv, migrate and
// snapshot. This file has their flags and output. The work is done in #offline and #backup, which are loaded
// on demand.

import { systemErrorText } from "#base";
import { API_VERSION, ETCD_VERSION } from "#proto";
import { badArgs, type Command, ExitCode, ExitError } from "../command/command.js";
import { HELP_FLAG } from "../command/find.js";
import { asOwnerOf } from "../command/privileges.js";
import { type Flag, flag, parsed, parseInt64, SECOND } from "../flags/index.js";
import { FORMATS } from "../print/index.js";
import type { Context } from "./context.js";

const GLOBAL_FLAGS: readonly Flag[] = [
  flag("timeout", 10 * SECOND, "time to wait to obtain a file lock on db file, 0 to block indefinitely", {
    type: "duration",
  }),
  flag("write-out", "simple", "set the output format (fields, json, protobuf, simple, table)", {
    short: "w",
    values: FORMATS,
  }),
];

export const ROOT: Command<Context> = {
  name: "etcdutl",
  short: "An administrative command line tool for etcd3.",
  flags: [{ ...HELP_FLAG, help: "help for etcdutl" }],
  sharedFlags: GLOBAL_FLAGS,
  children: [
    {
      name: "defrag",
      short: "Defragments the storage of the etcd",
      flags: [flag("data-dir", "", "Required. Defragments a data directory not in use by etcd.")],
      run: defrag,
    },
    {
      name: "snapshot",
      short: "Manages etcd node snapshots",
      load: async () => (await import("./snapshot.js")).SNAPSHOT,
    },
    {
      name: "hashkv",
      short: "Prints the KV history hash of a given file",
      args: "<filename>",
      flags: [flag("rev", 0, "maximum revision to hash (default: latest revision)")],
      run: hashKv,
    },
    {
      name: "version",
      short: "Prints the version of etcdutl",
      run: async ({ streams }): Promise<undefined> => {
        streams.out(`etcdutl version: ${ETCD_VERSION}\nAPI version: ${API_VERSION}\n`);
      },
    },
    {
      name: "completion",
      short: "Generate completion script",
      load: async () => (await import("../command/completion.js")).completionBody("etcdutl"),
    },
    {
      name: "migrate",
      short: "Migrates schema of etcd data dir files to make them compatible with different etcd version",
      // biome-ignore format: a table, one flag a line
      flags: [
        flag("data-dir", "", "Path to the etcd data dir"),
        flag("target-version", "", 'Target etcd version to migrate contents of data dir. Minimal value 3.4. Format "X.Y" for example 3.6.'),
        flag("force", false, "Ignore migration failure and forcefully override storage version. Not recommended."),
      ],
      run: migrate,
    },
    { name: "help", args: "[command]", short: "Help about any command" },
  ],
};

async function defrag(context: Context): Promise<undefined> {
  const dataDir = context.flags.text("data-dir");
  const { defragmentDataDir } = await import("#offline");
  try {
    const logger = await context.logger();
    await asOwnerOf(dataDir, (path) => defragmentDataDir(path, context, logger));
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    const reason = systemErrorText(error) ?? error.message;
    throw new ExitError(ExitCode.Error, `Failed to defragment etcd data[${dataDir}] (${reason})`);
  }
}

async function hashKv(context: Context): Promise<undefined> {
  const path = context.file();
  context.check(path);
  const { hashKvOfFile } = await import("#offline");
  const { hash, revision, compactRevision } = hashKvOfFile(path, context.flags.number("rev"));
  const compacted = { json: "compactRevision", field: "Compact revision", header: "compact revision" };
  return context.print(
    { value: hash, json: "hash", field: "Hash", header: "hash" },
    { value: revision, json: "hashRevision", field: "Hash revision", header: "hash revision" },
    { value: compactRevision, ...compacted },
  );
}

async function migrate(context: Context): Promise<undefined> {
  const { flags, lockTimeoutMs } = context;
  const target = parseTarget(flags.text("target-version"));
  const { migrateDataDir } = await import("#offline");
  const options = { target, force: flags.bool("force"), lockTimeoutMs };
  const logger = await context.logger();
  await asOwnerOf(flags.text("data-dir"), (path) => migrateDataDir(path, options, logger));
}

function parseTarget(text: string): { major: number; minor: number; patch: number } {
  if (text.split(".").length !== 2) {
    throw badArgs(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`);
  }
  const [major, minor] = text.split(".").map(versionPart);
  if (major < 3 || (major === 3 && minor < 4)) {
    throw badArgs(`target version "${major}.${minor}" not supported. Minimal "3.4"`);
  }
  return { major, minor, patch: 0 };
}

function versionPart(text: string): number {
  const rejection = (reason: string) => badArgs(`failed to parse target version: ${reason}`);
  return Number(parsed(text, parseInt64, rejection));
}
