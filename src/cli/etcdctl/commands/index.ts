// The table of etcdctl's top-level commands, grouped as the help lists them. Each row has a name, a summary,
// and a lazy import of the file that implements the command. To add a command, add its file and a row here.

import { API_VERSION, ETCD_VERSION } from "#proto";
import type { Command } from "../../command/command.js";
import { HELP_FLAG } from "../../command/find.js";
import { flagsText } from "../../command/help.js";
import type { Context, CtlCommand } from "../context.js";
import { GLOBAL_FLAGS } from "../global-flags.js";

const UTILITY = "Utility commands";

type Row = readonly [name: string, short: string, load: () => Promise<CtlCommand>];

/** The commands, keyed by their heading in the help. */
// biome-ignore format: a table, one command a line
const COMMANDS: Readonly<Record<string, readonly Row[]>> = {
  "Key-value commands": [
    ["get", "Gets the key or a range of keys", async () => (await import("./get.js")).GET],
    ["put", "Puts the given key into the store", async () => (await import("./put.js")).PUT],
    ["del", "Removes the specified key or range of keys [key, range_end)", async () => (await import("./del.js")).DEL],
    ["diff", "Compares the keys of two prefixes, revisions, snapshots or clusters", async () => (await import("./diff.js")).DIFF],
    ["du", "Shows which prefixes have the most keys and bytes", async () => (await import("./du.js")).DU],
    ["export", "Exports keys and values as JSON lines", async () => (await import("./export.js")).EXPORT],
    ["history", "Lists the changes of a prefix, with their times, revisions and users", async () => (await import("./history.js")).HISTORY_COMMAND],
    ["undo", "Brings a prefix back to an earlier time or revision", async () => (await import("./undo.js")).UNDO],
    ["import", "Imports keys from the output of 'export'", async () => (await import("./import.js")).IMPORT],
    ["txn", "Txn processes all the requests in one transaction", async () => (await import("./txn.js")).TXN],
    ["compaction", "Compacts the event history in etcd", async () => (await import("./compaction.js")).COMPACTION],
    ["watch", "Watches events stream on keys or prefixes", async () => (await import("./watch.js")).WATCH],
    ["lease", "Lease related commands. Use `etcdctl lease --help` to see subcommands", async () => (await import("./lease.js")).LEASE],
  ],
  "Cluster maintenance commands": [
    ["alarm", "Alarm related commands. Use `etcdctl alarm --help` to see subcommands", async () => (await import("./alarm.js")).ALARM],
    ["defrag", "Defragments the storage of the etcd members with given endpoints", async () => (await import("./defrag.js")).DEFRAG],
    ["endpoint", "Endpoint related commands. Use `etcdctl endpoint --help` to see subcommands", async () => (await import("./endpoint.js")).ENDPOINT],
    ["move-leader", "Transfers leadership to another etcd cluster member.", async () => (await import("./move-leader.js")).MOVE_LEADER],
    ["member", "Membership related commands. Use `etcdctl member --help` to see subcommands", async () => (await import("./member.js")).MEMBER],
    ["snapshot", "Manages etcd node snapshots", async () => (await import("./snapshot.js")).SNAPSHOT],
    ["doctor", "Diagnoses problems in the cluster, and suggests fixes", async () => (await import("./doctor.js")).DOCTOR],
    ["trial", "Checks etcd-ts against the writes of a running etcd, without joining its cluster", async () => (await import("./trial.js")).TRIAL],
    ["top", "Shows the live load of every member, or the busiest clients", async () => (await import("./top.js")).TOP],
    ["throttle", "Limits the request rate of a user or an address on all members", async () => (await import("./throttle.js")).THROTTLE],
    ["console", "Serves a web console for the cluster on localhost", async () => (await import("./console.js")).CONSOLE],
    ["backup", "Lists and downloads the members' automatic backups", async () => (await import("./backup.js")).BACKUP],
    ["certificates", "Creates and renews TLS certificates and their CAs", async () => (await import("./certificates.js")).CERTIFICATES],
    ["downgrade", "Downgrade related commands. Use `etcdctl downgrade --help` to see subcommands", async () => (await import("./downgrade.js")).DOWNGRADE],
  ],
  "Concurrency commands": [
    ["lock", "Acquires a named lock", async () => (await import("./lock.js")).LOCK],
    ["elect", "Observes and participates in leader election", async () => (await import("./elect.js")).ELECT],
  ],
  "Authentication commands": [
    ["auth", "Enable or disable authentication. Use `etcdctl auth --help` to see subcommands", async () => (await import("./auth.js")).AUTH],
    ["user", "User related commands. Use `etcdctl user --help` to see subcommands", async () => (await import("./user.js")).USER],
    ["role", "Role related commands. Use `etcdctl role --help` to see subcommands", async () => (await import("./role.js")).ROLE],
  ],
  [UTILITY]: [
    ["make-mirror", "Makes a mirror at the destination etcd cluster", async () => (await import("./make-mirror.js")).MAKE_MIRROR],
    ["check", "commands for checking properties of the etcd cluster. Use `etcdctl check --help` to see subcommands", async () => (await import("./check.js")).CHECK],
    ["benchmark", "Measures a cluster with the workloads of etcd's benchmark tool. Use `etcdctl benchmark --help` to see them", async () => (await import("./benchmark.js")).BENCHMARK],
    ["completion", "Generate completion script", async () => (await import("../../command/completion.js")).completionBody("etcdctl")],
  ],
};

/** Commands that are too small for their own file. */
const OTHERS: readonly Command<Context>[] = [
  {
    name: "version",
    short: "Prints the version of etcdctl",
    group: UTILITY,
    run: async (context): Promise<undefined> => {
      context.streams.out(`etcdctl version: ${ETCD_VERSION}\nAPI version: ${API_VERSION}\n`);
    },
  },
  {
    name: "options",
    short: "Show the global command-line flags",
    group: UTILITY,
    run: async (context): Promise<undefined> => {
      const text = flagsText(GLOBAL_FLAGS);
      context.streams.out(`The following options can be passed to any command:\n\n${text}`);
    },
  },
  // execute.ts handles this command, so its `run` is never called.
  {
    name: "help",
    args: "[command]",
    short: "Help about any command",
    group: UTILITY,
    run: async () => undefined,
  },
];

export const ROOT: Command<Context> = {
  name: "etcdctl",
  short: "A simple command line client for etcd3.",
  sharedFlags: GLOBAL_FLAGS,
  // Declaring --help at the root makes `--help get` show the help of `get`.
  flags: [{ ...HELP_FLAG, hidden: true }],
  children: [
    ...Object.entries(COMMANDS).flatMap(([heading, rows]) =>
      rows.map(([name, short, load]) => ({ name, short, group: heading, load })),
    ),
    ...OTHERS,
  ],
};
