// etcdctl doctor: what is wrong with a cluster, what may come of it, and what mends it.

import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "#client";
import { diagnose, type Finding, GRACE_PERIOD_MS, Patience } from "#diagnosis";
import { ExitError } from "../../command/command.js";
import { flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";
import { type Examined, examine, type Gap, withHashes } from "../doctor/facts.js";

export const DOCTOR: CtlCommand = {
  long: `Examines every member of the cluster, and prints what is wrong: the most urgent findings first, each with its cause, the risk,
what mends it, the command to type, and the section of the guide. What follows from a cause that is named is left out.

A member that is being started again is no finding. So the command looks again, for as long as --patience says, while something may
pass by itself. It needs no login, and no majority, for all but the names of the members and the comparison of their data.

The exit code is 0 without findings, 1 with warnings, and 2 with critical findings. With --write-out=json the findings are a list for
programs. What could not be examined is named at the end, with the reason. If that is the data or the alarms, the exit code is at
least 1. Only the user root may compare the data.

A job of cron that writes only if there is something to say:

etcdctl doctor --quiet

With --takeover it looks at this machine instead: at the etcd that runs here or is installed, and at how etcd-ts takes its place.
`,
  flags: [
    flag("quiet", false, "print nothing if nothing is wrong", { short: "q" }),
    flag(
      "compare-data",
      true,
      "compare the members' hashes of all keys, for which each one reads its database",
    ),
    flag("patience", GRACE_PERIOD_MS * 1e6, "how long a member may be down before that is a finding", {
      type: "duration",
    }),
    flag("takeover", false, "say how etcd-ts takes the place of the etcd on this machine"),
  ],
  run: doctor,
};

/** Pause between two looks. */
const AGAIN_MS = 1000;
/** A cluster in which something new passes all the time is judged by the last look. */
const LOOKS_MAX = 60;

async function doctor(context: Context): Promise<undefined> {
  if (context.flags.bool("takeover")) {
    const { printTakeover } = await import("../takeover/takeover.js");
    return void (await printTakeover(context));
  }
  const { findings, gaps, members } = await examineUntilSure(context);
  // Some members tell their metrics elsewhere, so that gap may stay for good.
  const isUncertain = gaps.some(({ what }) => what !== "metrics");
  if (await context.wantsJson()) context.streams.out(`${JSON.stringify({ members, findings, gaps })}\n`);
  else if (findings.length > 0 || isUncertain || !context.flags.bool("quiet")) {
    const found =
      findings.length > 0 ? findings.map(textOf).join("\n") : `nothing found (members: ${members})\n`;
    context.streams.out(found + gaps.map(gapText).join(""));
  }
  if (findings.length > 0) throw new ExitError(findings[0].severity === "critical" ? 2 : 1);
  if (isUncertain) throw new ExitError(1);
}

interface Verdict extends Pick<Examined, "gaps"> {
  readonly findings: readonly Finding[];
  readonly members: number;
}

async function examineUntilSure(context: Context): Promise<Verdict> {
  const patience = new Patience(context.flags.ms("patience"));
  let client: Client | undefined;
  for (let look = 1; ; look++) {
    let examined = await examine(context, client);
    client = examined.client;
    const { pending } = patience.judge(diagnose(examined.facts), examined.facts.nowMs);
    if (pending.length === 0 || look === LOOKS_MAX) {
      if (context.flags.bool("compare-data")) examined = await withHashes(context, examined);
      const { facts, gaps } = examined;
      const { confirmed } = patience.judge(diagnose(facts), facts.nowMs);
      return { findings: confirmed, gaps, members: facts.members.length };
    }
    await sleep(AGAIN_MS);
  }
}

function textOf({ severity, member, cause, risk, remedy, command, guide }: Finding): string {
  const who = member === "" ? "" : `${member}: `;
  const parts = { risk, remedy, command, guide };
  const lines = Object.entries(parts).filter(([, text]) => text !== "");
  return `${severity}: ${who}${cause}\n${lines.map(([name, text]) => `  ${`${name}:`.padEnd(8)} ${text}\n`).join("")}`;
}

const GAPS: Readonly<Record<Gap["what"], string>> = {
  members: "names and addresses of the members",
  alarms: "alarms",
  data: "data",
  metrics: "disk, clock, certificate and backups",
};

function gapText({ member, what, reason }: Gap): string {
  return `not examined: ${member === "" ? "" : `${member}: `}${GAPS[what]} (${reason})\n`;
}
