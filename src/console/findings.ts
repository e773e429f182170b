// Shows the cluster's faults and their remedies as cards in the web console. It runs the same diagnosis as
// `etcdctl doctor`, on the metrics that the page polls anyway, so it needs neither a login nor a quorum. The
// member list, if it is available, only adds the members' names.

import {
  type ClusterFacts,
  diagnose,
  exportsAlarms,
  type Finding,
  type Gap,
  gapsIn,
  type Health,
  healthOf,
  idOf,
  type Judged,
  type Listed,
  listedMembers,
  Patience,
  strangersAmong,
  unlistedMembers,
  withRead,
} from "#diagnosis";
import { call, change } from "./api.js";
import { cluster } from "./cluster.js";
import { commandLine } from "./command.js";
import { fill, h, sureButton } from "./dom.js";

const patience = new Patience();

export interface Diagnosis extends Judged {
  readonly facts: ClusterFacts;
  readonly gaps: readonly Gap[];
  readonly health: Health;
}

/** Diagnoses the result of the last poll. @param listed undefined if the member list cannot be read */
export function diagnoseNow(listed: readonly Listed[] | undefined): Diagnosis {
  // The old metrics of a member that no longer responds serve only to identify it.
  const responses = cluster.members.map((one) =>
    withRead({ ...one, id: idOf(one), metrics: one.failure === "" ? one.metrics : {} }, one.readFailure),
  );
  const members = listed === undefined ? unlistedMembers(responses) : listedMembers(listed, responses);
  const facts = { nowMs: Date.now(), members, strangers: strangersAmong(responses, members) };
  const judged = patience.judge(responses.length === 0 ? [] : diagnose(facts), facts.nowMs);
  const gaps = gapsIn(responses.length === 0 ? { ...facts, members: [] } : facts);
  if (members.some(({ failure }) => failure === "") && !members.some(exportsAlarms))
    gaps.push({ what: "alarms", member: "", reason: "no member exports them reliably; run etcdctl doctor" });
  return { ...judged, facts, gaps, health: healthOf(judged, gaps) };
}

/**
 * The cards of the findings. They are redrawn only when their text changes, so that a button survives a
 * click.
 */
export class FindingsList {
  readonly element = h("div", { class: "findings" });
  private shown = "";

  show(findings: readonly Finding[]): void {
    const texts = findings.map(headingOf).join("\n");
    if (texts !== this.shown) fill(this.element, ...findings.map(cardOf));
    this.shown = texts;
  }
}

export function headingOf({ member, cause }: Finding): string {
  return member === "" ? sentence(cause) : `${member.replace(/^e(?=very member$|ach of )/, "E")}: ${cause}.`;
}

function cardOf(finding: Finding): HTMLElement {
  const { severity, alert, risk, remedy, command, guide } = finding;
  return h(
    "section",
    { class: `problem ${severity === "critical" ? "bad" : "poor"}`, "data-alert": alert },
    h("p", { class: "cause" }, headingOf(finding)),
    h("p", {}, `${sentence(risk)} ${sentence(remedy)}`),
    command !== "" && commandLine(command),
    /alarm disarm$/.test(command) &&
      sureButton("Disarm the alarm", "The cause is fixed: disarm it", disarmAlarms),
    h("p", { class: "quiet" }, `See ${guide}`),
  );
}

interface Alarm {
  readonly memberID: string;
  readonly alarm: string;
}

async function disarmAlarms(): Promise<void> {
  const { alarms = [] } = await call<{ alarms?: readonly Alarm[] }>("maintenance/alarm");
  for (const { memberID, alarm } of alarms)
    await change("maintenance/alarm", { action: "DEACTIVATE", memberID, alarm });
  await cluster.poll();
}

/** Adds the initial capital and the final period that the texts of findings lack. */
function sentence(text: string): string {
  return `${text[0].toUpperCase()}${text.slice(1)}.`;
}
