// `etcdctl top`, which shows the load of every member in a table that is refreshed periodically. The rates
// are computed from the differences between two scrapes of the members' metrics. With --clients it shows the
// busiest clients instead.

import { setTimeout as pause } from "node:timers/promises";
import { isatty } from "node:tty";
import { badArgs } from "#base";
import { behindOf, type ClusterFacts, figureOf, type MemberFacts } from "#diagnosis";
import { size } from "#text";
import { flag, SECOND } from "../../flags/index.js";
import { draw } from "../../print/tables.js";
import { clientsText } from "../clients/print.js";
import { MemberReports } from "../clients/reports.js";
import type { Context, CtlCommand } from "../context.js";
import { examine } from "../doctor/facts.js";

export const TOP: CtlCommand = {
  long: `Shows for every member: its role, how many log entries it lags behind the most advanced member, the size of its
database and how much of that is in use, writes and reads per second, the WAL fsync latency, and pending
proposals. Rates come from the members' metrics, and are '-' if those are unavailable. The command runs until it
is interrupted. With --write-out=json it prints one line per interval.

With --clients it shows who causes the load instead: each member's busiest clients, by user, address, method and
key prefix. If authentication is enabled, only root sees other users. "etcdctl throttle" slows a client down.
`,
  flags: [
    flag("interval", 2 * SECOND, "time between refreshes", { type: "duration" }),
    flag("count", 0, "number of refreshes (0: until interrupted)"),
    flag("clients", false, "show the clients instead of the members"),
    flag("limit", 10, "clients per member, with --clients", { type: "uint32" }),
  ],
  run: top,
};

/** Waits for the next refresh, and returns what to print. */
type NextScreen = (intervalMs: number) => Promise<{ readonly json: unknown; readonly text: string }>;

async function top(context: Context): Promise<undefined> {
  const { flags, streams, host } = context;
  const intervalMs = flags.ms("interval");
  if (intervalMs <= 0) throw badArgs("--interval must be greater than 0");
  const isJson = await context.wantsJson();
  const isTerminal = host.inheritsOutput === true && isatty(1);
  const next = flags.bool("clients") ? clientScreens(context) : await memberScreens(context);
  for (let printed = 0; printed < (flags.number("count") || Number.POSITIVE_INFINITY); printed++) {
    const { json, text } = await next(intervalMs);
    // On a terminal, the escape sequence clears the screen first.
    if (isJson) streams.out(`${JSON.stringify(json)}\n`);
    else streams.out(`${isTerminal ? "\x1b[H\x1b[J" : ""}${text}`);
    await streams.drained?.();
  }
}

async function memberScreens(context: Context): Promise<NextScreen> {
  let { facts: before, client } = await examine(context);
  return async (intervalMs) => {
    await pause(intervalMs);
    const now = await examine(context, client);
    const loads = loadsOf(before, now.facts);
    before = now.facts;
    client = now.client;
    return { json: loads, text: tableOf(loads) };
  };
}

/** The members compute these rates themselves, so the first screen need not wait. */
function clientScreens(context: Context): NextScreen {
  let members: MemberReports | undefined;
  return async (intervalMs) => {
    if (members === undefined) members = await MemberReports.open(context);
    else await pause(intervalMs);
    const reports = await members.fetch(context.flags.number("limit"));
    return { json: reports, text: clientsText(reports) };
  };
}

export interface Load {
  readonly name: string;
  readonly endpoint: string;
  readonly role: "leader" | "follower" | "learner" | "down";
  readonly behind: number;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** Per second. Undefined without metrics. */
  readonly writes: number | undefined;
  readonly reads: number | undefined;
  readonly syncMs: number | undefined;
  readonly pending: number | undefined;
}

/** Computes each member's load between two examinations. */
export function loadsOf(before: ClusterFacts, now: ClusterFacts): Load[] {
  const seconds = (now.nowMs - before.nowMs) / 1000;
  return now.members.map((one) => {
    const earlier = before.members.find(({ id }) => id === one.id);
    const since = (name: string): number | undefined => difference(earlier, one, name);
    const rate = (count: number | undefined) =>
      count === undefined ? undefined : Math.round(count / seconds);
    const syncs = since("etcd_disk_wal_fsync_duration_seconds_count");
    const syncSeconds = since("etcd_disk_wal_fsync_duration_seconds_sum");
    return {
      name: one.name,
      endpoint: one.endpoint,
      role: roleOf(one),
      behind: behindOf(one, now),
      dbSize: figureOf(one, "etcd_mvcc_db_total_size_in_bytes") ?? 0,
      dbSizeInUse: figureOf(one, "etcd_mvcc_db_total_size_in_use_in_bytes") ?? 0,
      writes: rate(since("etcd_mvcc_put_total")),
      reads: rate(since("etcd_mvcc_range_total")),
      syncMs:
        syncs === undefined || syncSeconds === undefined || syncs === 0
          ? undefined
          : (syncSeconds / syncs) * 1000,
      pending: figureOf(one, "etcd_server_proposals_pending"),
    };
  });
}

/** Returns undefined without metrics, and after a restart, which resets the counters. */
function difference(before: MemberFacts | undefined, now: MemberFacts, name: string): number | undefined {
  const [from, to] = [before && figureOf(before, name), figureOf(now, name)];
  return from === undefined || to === undefined || to < from ? undefined : to - from;
}

function roleOf(one: MemberFacts): Load["role"] {
  if (one.failure !== "") return "down";
  if (one.isLearner) return "learner";
  return figureOf(one, "etcd_server_is_leader") === 1 ? "leader" : "follower";
}

function tableOf(loads: readonly Load[]): string {
  const header = [
    "name",
    "endpoint",
    "role",
    "behind",
    "db size",
    "in use",
    "writes/s",
    "reads/s",
    "fsync",
    "pending",
  ];
  const shown = (value: number | undefined): string => (value === undefined ? "-" : String(value));
  const rows = loads.map((load) => {
    const own = [load.name, load.endpoint, load.role];
    if (load.role === "down") return [...own, ...Array<string>(7).fill("-")];
    const sizes = [load.dbSize, load.dbSizeInUse].map(size);
    const sync = load.syncMs === undefined ? "-" : `${load.syncMs.toFixed(1)} ms`;
    const rates = [load.writes, load.reads].map(shown);
    return [...own, String(load.behind), ...sizes, ...rates, sync, shown(load.pending)];
  });
  return draw({ header, rows });
}
