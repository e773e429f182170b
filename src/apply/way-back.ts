// The steps that undo an adoption. While a member still runs the former etcd, the cluster has that version, and the
// members go back one at a time. Afterwards, an etcd before 3.7 needs all members stopped and their data converted.

import { createHash } from "node:crypto";
import { faultOf, hasOriginalMembers, isHalted, isReverting, originTurns } from "./adoption.js";
import type { Goal, Wanted } from "./goal.js";
import type { MachineState } from "./ports.js";
import { act, type Decision, DONE, fail, here, type MemberTurn, type Turn, wait } from "./turn.js";

/** What the kept settings rely on: where the member's data is, its URLs, and the certificates that clients accept. */
export function identityOf({ files, variables }: Pick<Wanted, "files" | "variables">): string {
  const names = ["DATA_DIR", "WAL_DIR", "ADVERTISE_CLIENT_URLS", "INITIAL_ADVERTISE_PEER_URLS"];
  const parts = [
    ...names.map((name) => variables[`ETCD_${name}`]),
    files.get(`${variables["ETCD_NAME"]}.pem`),
  ];
  return createHash("sha256").update(JSON.stringify(parts)).digest("hex");
}

/** The version to which the data must be converted, or undefined if the former etcd reads ours. */
export function olderVersion({ origins }: Goal): string | undefined {
  return origins.find(({ version }) => version !== "" && version !== "3.7")?.version;
}

export function needsDowngrade(turn: Turn): boolean {
  const machines = originTurns(turn).map(({ machine }) => machine);
  const hasLeft = (one: MachineState): boolean =>
    one.phase !== undefined && !isReverting(one) && !one.runsOtherEtcd;
  return olderVersion(turn.goal) !== undefined && (machines.some(isHalted) || machines.every(hasLeft));
}

export function halt(turn: MemberTurn): Decision {
  const all = originTurns(turn);
  const isChanged = ({ goal, machine, place }: MemberTurn): boolean =>
    machine.phase === undefined
      ? machine.isFromSetup || !machine.hasData
      : machine.phase === "adopted" &&
        !goal.origins.some(({ host, identity }) => host === place.host && identity === identityOf(machine));
  if (!hasOriginalMembers(turn) || all.some(isChanged))
    return wait(
      'members, addresses, data directories or certificates have changed since the adoption, so the kept settings no longer fit. See "Downgrading to the Go etcd" in migrating-from-etcd.md',
      { patienceMs: 0, isAboutAll: true },
    );
  const running = all.filter(
    ({ machine }) =>
      machine.phase !== undefined && !isReverting(machine) && (machine.isRunning || !isHalted(machine)),
  );
  if (!needsDowngrade(turn) || running.length === 0) return DONE;
  if (!turn.done.includes("operator") && !all.some(({ machine }) => isHalted(machine)))
    return act(undefined, {
      on: "operator",
      question: `Going back to etcd ${olderVersion(turn.goal)} stops all members for some seconds. Go back?`,
      otherwise: `nothing was changed. To go back although all members stop for that, run: ${turn.goal.command} --back --yes`,
    });
  return act("stopping all members", ...running.flatMap((one) => here(one, { kind: "halt" })));
}

export function downgrade(turn: MemberTurn): Decision {
  const version = olderVersion(turn.goal);
  if (turn.machine.phase !== "halted" || version === undefined) return DONE;
  return act(`converting its data for etcd ${version}`, ...here(turn, { kind: "downgrade", version }));
}

export function revert(turn: MemberTurn): Decision {
  const { goal, machine, place, done } = turn;
  if (machine.phase === undefined) return DONE;
  const others = originTurns(turn).flatMap((one) => (one.place.host === place.host ? [] : one.machine));
  if (machine.phase !== "reverted") {
    const isReadable =
      olderVersion(goal) === undefined ||
      machine.phase === "downgraded" ||
      machine.phase === "reverting" ||
      [machine, ...others].some((one) => one.runsOtherEtcd && one.isActive);
    if (!isReadable)
      return wait("no member of the former etcd is ready, so the cluster's version is unknown. Start one");
    return act(
      "going back to its former etcd",
      ...here(turn, { kind: "revert" }, machine.isRunning && { kind: "restart" }),
    );
  }
  if (others.some((one) => isHalted(one) || (one.phase === "reverting" && !one.isRunning))) return DONE;
  if (machine.needsRestart && (machine.isActive || !done.includes("restart")))
    return act(undefined, ...here(turn, { kind: "restart" }));
  if (!machine.isActive) return act(undefined, ...here(turn, { kind: "start" }));
  const wasOurs = goal.origins.some(({ host, version }) => host === place.host && version === "");
  if (!wasOurs && !machine.runsOtherEtcd)
    return fail('the service still starts etcd-ts. See "systemctl cat etcd" there');
  const fault = faultOf(turn);
  if (fault !== undefined)
    return wait(`it is not healthy with its former etcd: ${fault}`, { logAt: place.host });
  return act("runs its former etcd", ...here(turn, { kind: "mark", phase: undefined }));
}
