// `etcdctl doctor`, which reports what is wrong with a cluster, what that may lead to, and how to fix it. It
// collects facts from the members (../doctor/), applies the rules of #diagnosis, and repeats that until
// transient faults have either cleared or persisted.

import { setTimeout as sleep } from "node:timers/promises";
import { ExitError } from "#base";
import type { Client } from "#client";
import {
  diagnose,
  type Finding,
  failuresTolerated,
  type Gap,
  GRACE_PERIOD_MS,
  gapsIn,
  gapTexts,
  type Health,
  healthOf,
  type MemberRelease,
  Patience,
  releasesOf,
  releasesText,
  toleranceText,
} from "#diagnosis";
import { flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";
import { examine, openReader, stepTimeoutMs } from "../doctor/facts.js";
import { withHashes } from "../doctor/hashes.js";
import { withWrites } from "../doctor/writes.js";

export const DOCTOR: CtlCommand = {
  long: `Examines every member of the cluster and prints what is wrong, the most urgent finding first. Each finding
has a cause, a risk, a remedy, a first command to run, and a link to the documentation. Faults that are
only a consequence of a reported one are left out. The report also says how many more voters may fail, and which
release each member runs.

The command reads each member's metrics and sends a linearizable read through it. Neither needs a login or a
quorum. If authentication is enabled, listing the members and checking that writes are committed need a
user, and comparing the data needs root. No key is changed.
Each step is limited by --command-timeout, so the command ends even if a member is frozen.

A member that is restarting is not a fault. The command therefore keeps examining the cluster until a fault
that may be transient has either cleared or lasted for --patience.

The exit code is 0 if every check ran and found nothing, 1 if there are warnings or a check could not run, and
2 if there are critical findings. Checks that could not run are listed last, with the reason. Some members
serve no metrics at their client URLs, so missing metrics change the exit code only with --metrics-endpoints.
An unresponsive endpoint of no member changes it only if a recovered cluster has fewer than three voters.
With --write-out=json the output is meant for scripts.

A cron job that prints only when something is wrong, and does not need root:

etcdctl doctor --quiet --compare-data=false

With --takeover it examines this machine instead: it finds the etcd that is running or installed here, and
explains how to replace it with etcd-ts.
`,
  flags: [
    flag("quiet", false, "print nothing if nothing is wrong", { short: "q" }),
    flag(
      "compare-data",
      true,
      "compare the members' hashes of all keys; each member reads its whole database for this",
    ),
    flag(
      "patience",
      GRACE_PERIOD_MS * 1e6,
      "how long a transient fault, such as a member that is down, must last to be reported",
      {
        type: "duration",
      },
    ),
    flag("metrics-endpoints", [], "URLs at which members serve /metrics, if their client URLs do not"),
    flag("takeover", false, "explain how to replace the etcd on this machine with etcd-ts"),
  ],
  run: doctor,
};

const POLL_INTERVAL_MS = 1000;
/** If new transient faults keep appearing, the command gives up after this many grace periods. */
const GRACE_PERIODS_MAX = 4;

const EXIT_CODES: Readonly<Record<Health, number>> = {
  healthy: 0,
  incomplete: 1,
  unsettled: 1,
  warning: 1,
  critical: 2,
};

interface Report {
  readonly health: Health;
  readonly members: number;
  readonly findings: readonly Finding[];
  readonly gaps: readonly Gap[];
  /** Null if no working quorum was found. */
  readonly failuresTolerated: number | null;
  readonly releases: readonly MemberRelease[];
}

async function doctor(context: Context): Promise<undefined> {
  if (context.flags.bool("takeover")) {
    const { printTakeover } = await import("../takeover/takeover.js");
    return void (await printTakeover(context));
  }
  const report = await examineUntilSettled(context);
  const code = exitCodeOf(report, context.flags.has("metrics-endpoints"));
  if (await context.wantsJson()) context.streams.out(`${JSON.stringify(report)}\n`);
  else if (code !== 0 || !context.flags.bool("quiet")) context.streams.out(reportText(report));
  if (code !== 0) throw new ExitError(code);
}

/** A healthy member with --listen-client-http-urls never has metrics at its client URL. */
function exitCodeOf({ health, gaps }: Report, needsMetrics: boolean): number {
  const lacksOnlyMetrics =
    health === "incomplete" && gaps.every(({ what }) => what === "metrics" || what === "endpoint");
  return lacksOnlyMetrics && !needsMetrics ? 0 : EXIT_CODES[health];
}

async function examineUntilSettled(context: Context): Promise<Report> {
  const { flags } = context;
  const options = { reader: await openReader(context), metricsEndpoints: flags.list("metrics-endpoints") };
  const patience = new Patience(flags.ms("patience"));
  let client: Client | undefined;
  let giveUpAtMs: number | undefined;
  for (;;) {
    let examined = await examine(context, client, options);
    client = examined.client;
    // A critical fault already explains why writes fail.
    if (diagnose(examined.facts).every(({ severity }) => severity !== "critical"))
      examined = await withWrites(examined, stepTimeoutMs(context));
    const { nowMs } = examined.facts;
    giveUpAtMs ??= nowMs + GRACE_PERIODS_MAX * flags.ms("patience");
    const { pending } = patience.judge(diagnose(examined.facts), nowMs);
    if (pending.length > 0 && nowMs < giveUpAtMs) {
      await sleep(POLL_INTERVAL_MS);
      continue;
    }
    if (flags.bool("compare-data")) examined = await withHashes(examined, stepTimeoutMs(context));
    const { facts } = examined;
    const judged = patience.judge(diagnose(facts), nowMs);
    const unsettled = judged.pending.map(
      ({ member, cause }): Gap => ({ what: "transient", member, reason: cause }),
    );
    const gaps = [...examined.gaps, ...gapsIn(facts), ...unsettled];
    return {
      health: healthOf(judged, gaps),
      members: facts.members.length,
      findings: judged.confirmed,
      gaps,
      failuresTolerated: failuresTolerated(facts) ?? null,
      releases: releasesOf(facts.members),
    };
  }
}

function reportText(report: Report): string {
  const { health, members, findings, gaps } = report;
  const summary =
    health === "healthy" ? "nothing found" : "incomplete: no fault found, but not every check could run";
  const lines = [
    ...(findings.length > 0 ? findings.map(findingText) : [`${summary} (members: ${members})`]),
    `tolerance: ${toleranceText(report.failuresTolerated ?? undefined)}`,
    `releases:  ${releasesText(report.releases)}`,
    ...gapTexts(gaps).map((text) => `not examined: ${text}`),
  ];
  return `${lines.join("\n")}\n`;
}

function findingText({ severity, member, cause, risk, remedy, command, guide }: Finding): string {
  const who = member === "" ? "" : `${member}: `;
  const parts = { risk, remedy, command, guide };
  const lines = Object.entries(parts).filter(([, text]) => text !== "");
  return `${severity}: ${who}${cause}\n${lines.map(([name, text]) => `  ${`${name}:`.padEnd(8)} ${text}\n`).join("")}`;
}
