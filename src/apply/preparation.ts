// The steps that need no quorum: checking the machines, distributing certificates, and starting members.

import type { Checks } from "./checks.js";
import { installedHost, isAlone, isDown, isInTransit, isOfCluster, isOutdated } from "./facts.js";
import { ownCertificates } from "./goal.js";
import { RELOAD_MS } from "./limits.js";
import type { Files } from "./ports.js";
import { movingFiles, widenedCas, withOnly } from "./staging.js";
import {
  type Action,
  act,
  after,
  type Decision,
  DONE,
  here,
  type MemberTurn,
  type Turn,
  wait,
} from "./turn.js";

export function check(turn: MemberTurn, checks: Checks): Decision {
  const { goal, machine, place, done } = turn;
  const objection = checks.isNoCopy(turn) ?? checks.fitsQuota(turn);
  if (objection !== undefined) return objection;
  // install.sh needs programs that run. A machine that is in use otherwise keeps its package until its update.
  const isUnused = !machine.isRunning && !machine.isEnabled;
  const installation = machine.release === undefined || isUnused ? installPackage(turn) : undefined;
  if (installation !== undefined) return installation;
  const operation = { kind: "check", files: place.files, isDryRun: goal.isDryRun } as const;
  return done.includes("check") ? DONE : act(undefined, ...here(turn, operation));
}

/** Returns undefined if the machine has the package of --package, or if there is none. */
export function installPackage(turn: MemberTurn): Decision | undefined {
  const { newPackage } = turn.machine;
  return (
    newPackage && act(`installing the package ${newPackage.version}`, ...here(turn, { kind: "package" }))
  );
}

export function trust(turn: MemberTurn): Decision {
  const { machine, place } = turn;
  if (!runsMember(turn) || !machine.hasAddress) return DONE;
  return installOnly(turn, "adding the new CAs", widenedCas(machine, place));
}

export function certificates(turn: MemberTurn): Decision {
  const own = newCertificates(turn);
  return own.size === 0
    ? DONE
    : (awaitReload(turn) ?? installOnly(turn, "installing the new certificates", own));
}

/** Returns the member's own certificates and keys if its process is to load other ones than it has, or else none. */
export function newCertificates(turn: MemberTurn): Files {
  const { machine, place } = turn;
  // The certificates of a member that moves are not valid for its present address.
  if (!runsMember(turn) || installedHost(machine) !== place.host) return new Map();
  const own = [...place.files].filter(([file]) => ownCertificates(place.name).includes(file));
  return new Map(own.every(([file, text]) => machine.files.get(file) === text) ? [] : own);
}

export function awaitReload({ sinceInstallMs }: Turn): Decision | undefined {
  return sinceInstallMs < RELOAD_MS ? wait("the members are still loading their certificates") : undefined;
}

function installOnly(turn: MemberTurn, news: string, replaced: Files): Decision {
  if (replaced.size === 0) return DONE;
  return act(
    news,
    ...here(turn, { kind: "certificates", files: withOnly(turn.machine, turn.place, replaced) }),
  );
}

function runsMember({ machine, goal, place }: MemberTurn): boolean {
  return (
    machine.isRunning && isOfCluster(machine, goal.token) && machine.variables["ETCD_NAME"] === place.name
  );
}

export function bootstrap(turn: MemberTurn): Decision {
  const { machine, goal, facts, place, done } = turn;
  if (facts.quorum !== undefined || done.includes("install")) return DONE;
  const hasBegun = machine.hasData && isOfCluster(machine, goal.token);
  if (!facts.isNew(goal) || hasBegun) return resume(turn);
  // The stamp of a cluster whose data has been deleted would pass for that of the new one.
  return facts.stampAt(place.host, goal) ? act(undefined, ...here(turn, { kind: "unstamp" })) : start(turn);
}

/** Without a quorum, this starts a member that has data. One that the operator has disabled stays fenced. */
export function resume(turn: MemberTurn): Decision {
  const { machine, goal, facts, place, done } = turn;
  const isOwn = isOfCluster(machine, goal.token);
  if (facts.quorum !== undefined || done.includes("install") || (isOwn && !machine.isEnabled)) return DONE;
  if (isDown(machine) && machine.hasData) return start(turn);
  // A sole member may be unreachable because of the very settings that are to be replaced.
  return isOwn && isAlone(machine) && isOutdated(machine, place) ? start(turn) : DONE;
}

/** Does not wait until the member is ready, because that needs the others too. */
function start(turn: MemberTurn): Decision {
  const { machine, goal, place } = turn;
  const mayMove =
    isOfCluster(machine, goal.token) && machine.hasData && (isAlone(machine) || isInTransit(machine));
  const files = mayMove ? movingFiles(machine, place) : place.files;
  return after(installPackage(turn), act("starting", ...install(turn, files)));
}

/** Returns the actions that install these files, and restart a process that has read other ones. */
export function install(turn: MemberTurn, files: Files): Action[] {
  const { machine, place } = turn;
  const needsRestart = machine.isRunning && isOutdated(machine, { ...place, files });
  return here(turn, { kind: "install", files }, needsRestart && { kind: "restart" });
}

export function restore(turn: MemberTurn): Decision {
  const { place, goal, done } = turn;
  if (done.includes("start")) return DONE;
  if (done.includes("restore")) return act(undefined, ...here(turn, { kind: "start" }));
  const operation = { kind: "restore", files: place.files, args: goal.restoreArgs } as const;
  return after(installPackage(turn), act("restoring", ...here(turn, operation)));
}
