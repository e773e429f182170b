// Shows the cluster's faults and their remedies as cards in the web console.

import type { JSX } from "preact";
import type { Finding } from "#diagnosis";
import { sentence } from "../data/format.js";
import { call, change } from "../state/api.js";
import { observation } from "../state/cluster.js";
import { Command } from "../ui/command.js";
import { SureButton } from "../ui/forms.js";

export function Findings(): JSX.Element {
  const cards = observation.value?.confirmed.map((one) => (
    <Card key={`${one.alert} ${one.member}`} finding={one} />
  ));
  return <div class="findings">{cards}</div>;
}

export function headingOf({ member, cause }: Finding): string {
  return member === "" ? sentence(cause) : `${member.replace(/^e(?=very member$|ach of )/, "E")}: ${cause}.`;
}

function Card({ finding }: { finding: Finding }): JSX.Element {
  const { severity, alert, risk, remedy, command, guide } = finding;
  return (
    <section class={`problem ${severity === "critical" ? "bad" : "poor"}`} data-alert={alert}>
      <p class="cause">{headingOf(finding)}</p>
      <p>{`${sentence(risk)} ${sentence(remedy)}`}</p>
      {command !== "" && <Command text={command} />}
      {command.endsWith("alarm disarm") && (
        <SureButton question="The cause is fixed: disarm it" onConfirm={disarmAlarms}>
          Disarm the alarm
        </SureButton>
      )}
      <p class="guide">
        See{" "}
        <a href={pageOf(guide)} target="_blank" rel="noreferrer">
          {guide}
        </a>
      </p>
    </section>
  );
}

/** The build converts these pages of the manual, and names them in the same way (scripts/console/manual.mjs). */
function pageOf(guide: string): string {
  return guide.replaceAll("/", "-").replace(".md", ".html");
}

async function disarmAlarms(): Promise<void> {
  const { alarms = [] } = await call<{ alarms?: readonly { memberID: string; alarm: string }[] }>(
    "maintenance/alarm",
    {},
  );
  for (const { memberID, alarm } of alarms)
    await change("maintenance/alarm", { action: "DEACTIVATE", memberID, alarm });
}
