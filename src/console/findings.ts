// What is wrong with the cluster and what mends it: the findings of `etcdctl doctor`, from the metrics that the page has anyway. They need no
// user and no majority. With a member list the members have their names.

import {
  diagnose,
  type Finding,
  idOf,
  type Listed,
  listedMembers,
  Patience,
  unlistedMembers,
} from "#diagnosis";
import { call, change } from "./api.js";
import { cluster } from "./cluster.js";
import { commandLine } from "./command.js";
import { fill, h, sureButton } from "./dom.js";

const patience = new Patience();

/** What has lasted, at the last look. @param listed undefined while the member list cannot be read */
export function findingsNow(listed: readonly Listed[] | undefined): Finding[] {
  const answers = cluster.members.map((one) => {
    return { ...one, id: idOf(one), metrics: one.failure === "" ? one.metrics : {} };
  });
  if (answers.length === 0) return [];
  const members = listed === undefined ? unlistedMembers(answers) : listedMembers(listed, answers);
  const nowMs = Date.now();
  return patience.judge(diagnose({ nowMs, members }), nowMs).confirmed;
}

/** A list that is drawn anew only when something else is found: a button must not go while it is clicked. */
export class FindingsList {
  readonly element = h("div", { class: "findings" });
  private shown = "";

  show(findings: readonly Finding[]): void {
    const texts = findings.map(({ member, cause }) => `${member} ${cause}`).join("\n");
    if (texts !== this.shown) fill(this.element, ...findings.map(cardOf));
    this.shown = texts;
  }
}

function cardOf({ severity, alert, member, cause, risk, remedy, command, guide }: Finding): HTMLElement {
  const title = `${member === "" ? "" : `${member}: `}${cause}`;
  return h(
    "section",
    { class: `problem ${severity === "critical" ? "bad" : "poor"}`, "data-alert": alert },
    h("p", { class: "cause" }, sentence(title)),
    h("p", {}, `${sentence(risk)} ${sentence(remedy)}`),
    command !== "" && commandLine(command),
    /alarm disarm$/.test(command) && sureButton("End the alarm", "The cause is gone: end it", endAlarms),
    h("p", { class: "quiet" }, `More: ${guide}`),
  );
}

interface Alarm {
  readonly memberID: string;
  readonly alarm: string;
}

async function endAlarms(): Promise<void> {
  const { alarms = [] } = await call<{ alarms?: readonly Alarm[] }>("maintenance/alarm");
  for (const { memberID, alarm } of alarms)
    await change("maintenance/alarm", { action: "DEACTIVATE", memberID, alarm });
  await cluster.look();
}

/** Findings begin as those of a terminal do. Names of members keep their letters. */
function sentence(text: string): string {
  return `${text.replace(/^[a-z]+(?= )/, (word) => word[0].toUpperCase() + word.slice(1))}.`;
}
