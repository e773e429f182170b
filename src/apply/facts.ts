// One observation of the cluster and the machines, and the questions that the decisions ask about it.

import { bracketed, splitAddresses, splitUrl } from "#base";
import type { Member } from "#client";
import { size } from "#text";
import { CA_FILES, type Goal, isReadAtStart, ownCertificates, SETTINGS_FILE, type Wanted } from "./goal.js";
import type { MachineState, Probe, Responding, Serving, Stamp, Unknown, Variables } from "./ports.js";
import { IN_TRANSIT } from "./staging.js";
import type { Place } from "./steps.js";

const CLIENT_PORT = 2379;

/** The cluster, as a voter with a quorum has reported it. */
export interface Quorum extends Serving {
  readonly url: string;
}

export class Facts {
  /** Undefined if no voter has reached a quorum, or none could be asked. */
  readonly quorum: Quorum | undefined;

  /**
   * @param probes by client URL, with the most likely members first
   * @param machines by address
   */
  constructor(
    readonly probes: ReadonlyMap<string, Probe>,
    readonly machines: ReadonlyMap<string, MachineState | Unknown>,
  ) {
    this.quorum = quorumsIn(probes)[0];
  }

  get members(): readonly Member[] {
    return this.quorum?.members ?? [];
  }

  get voters(): Member[] {
    return this.members.filter(({ isLearner }) => !isLearner);
  }

  memberAt(host: string): Member | undefined {
    return this.members.find(({ peerUrls }) => peerUrls.map(hostOf).includes(host));
  }

  /** Returns undefined if the machine's state is unknown. */
  machineAt(host: string): MachineState | undefined {
    const machine = this.machines.get(host);
    return machine?.state === "known" ? machine : undefined;
  }

  stampAt(host: string, { token }: Goal): Stamp | undefined {
    const stamp = this.machineAt(host)?.stamp;
    return stamp?.token === token ? stamp : undefined;
  }

  /** Whether no machine has the data of a complete cluster, so that one may be bootstrapped. A copy may predate the first run. */
  isNew(goal: Goal): boolean {
    return (
      goal.isNew && !goal.places.some(({ host }) => this.stampAt(host, goal) && this.machineAt(host)?.hasData)
    );
  }

  /** Goes by the ID in the response, because a URL may lead to another member, as that of a load balancer does. */
  probeOf({ id }: Member): ((Responding | Serving) & { readonly url: string }) | undefined {
    const own = [...this.probes].flatMap(([url, probe]) =>
      probe.state !== "unknown" && probe.id === id ? { ...probe, url } : [],
    );
    return own.find(({ state }) => state === "serving") ?? own[0];
  }

  /** Returns why a member cannot be counted on for a quorum, or undefined if it can. */
  outageOf(member: Member): string | undefined {
    const probe = this.probeOf(member);
    if (probe?.state === "responding") return probe.reason;
    if (probe !== undefined)
      return probe.writeFailure?.isRejection === false ? probe.writeFailure.reason : undefined;
    const attempt = this.probes.get(member.clientUrls[0]);
    if (attempt === undefined) return "it has not started";
    return attempt.state === "unknown" ? attempt.reason : "another member responds at its client URL";
  }

  /** Returns why this member makes writes fail although it runs, or undefined if it does not. */
  writeFaultOf(member: Member): string | undefined {
    const probe = this.probeOf(member);
    if (probe !== undefined && probe.dbBytes >= probe.quotaBytes)
      return `its database has ${size(probe.dbBytes)}, and its space quota is ${size(probe.quotaBytes)}`;
    const alarm = this.quorum?.alarms.find(({ memberId }) => memberId === member.id);
    if (alarm !== undefined) return `it has the alarm ${alarm.alarm}`;
    return probe?.state === "serving" && probe.writeFailure?.isRejection
      ? probe.writeFailure.reason
      : undefined;
  }

  /** Whether this run holds the machine's lock. It may do so under another of the machine's addresses. */
  isLocked({ holder }: MachineState): boolean {
    return [...this.machines.values()].some(
      (one) => one.state === "known" && one.session === holder?.session,
    );
  }

  /**
   * Returns the member whose data the machine has, if the cluster knows that member at another address. The
   * machine's settings have that address, unless the member already runs at the new one.
   */
  moverTo({ name, host }: Place, token: string): Member | undefined {
    const machine = this.machineAt(host);
    if (machine === undefined || !machine.hasData || !isOfCluster(machine, token)) return undefined;
    const arrived = this.members.filter(
      (one) => one.name === name && one.clientUrls.map(hostOf).includes(host),
    );
    const hosts = peerUrlsIn(machine.variables).map(hostOf);
    const former = (isInTransit(machine) ? hosts : hosts.slice(0, 1)).map((one) => this.memberAt(one));
    return [...arrived, ...former].find((one) => one !== undefined && one !== this.memberAt(host));
  }
}

/** Returns what each voter with a quorum reports. */
export function quorumsIn(probes: ReadonlyMap<string, Probe>): Quorum[] {
  return [...probes].flatMap(([url, probe]) =>
    probe.state === "serving" && probe.members.some(({ id, isLearner }) => id === probe.id && !isLearner)
      ? { ...probe, url }
      : [],
  );
}

export function hostOf(url: string): string {
  return splitUrl(url)?.host ?? "";
}

export function peerUrlsIn(variables: Variables): string[] {
  return splitAddresses(variables["ETCD_INITIAL_ADVERTISE_PEER_URLS"] ?? "");
}

/** The URL at which a member on this machine would serve clients. */
export function clientUrlAt(host: string, { wanted }: Goal): string {
  const urls = wanted.find((one) => one.host === host)?.variables["ETCD_ADVERTISE_CLIENT_URLS"];
  return splitAddresses(urls ?? "")[0] ?? `https://${bracketed(host)}:${CLIENT_PORT}`;
}

export function nameOf({ name, peerUrls }: Member): string {
  return name || `the member at ${peerUrls[0]}`;
}

export function hasStarted({ name }: Member): boolean {
  return name !== "";
}

export function isOfCluster({ variables }: MachineState, token: string): boolean {
  return variables["ETCD_INITIAL_CLUSTER_TOKEN"] === token;
}

export function installedHost({ variables }: MachineState): string {
  return hostOf(peerUrlsIn(variables)[0] ?? "");
}

export function isDown({ isActive, hasAddress }: MachineState): boolean {
  return !isActive || !hasAddress;
}

/** Whether its installed settings list no other member. */
export function isAlone({ variables }: MachineState): boolean {
  const entries = splitAddresses(variables["ETCD_INITIAL_CLUSTER"] ?? "");
  return entries.every((entry) => entry.startsWith(`${variables["ETCD_NAME"]}=`));
}

export function isInTransit({ files }: MachineState): boolean {
  return files.get(SETTINGS_FILE)?.includes(`\n${IN_TRANSIT}\n`) === true;
}

/** The files that a member reads at its start, and that are to be installed, replaced or removed. */
export function changedFiles(machine: MachineState, { files }: Wanted): string[] {
  const all = new Set([...files.keys(), ...machine.files.keys()].filter(isReadAtStart));
  return [...all].filter((file) => files.get(file) !== machine.files.get(file));
}

export function changedCertificates(machine: MachineState, { name, files }: Wanted): string[] {
  return [...CA_FILES, ...ownCertificates(name)].filter(
    (file) => files.get(file) !== machine.files.get(file),
  );
}

/** Whether the member must be restarted to be as the directory and --package describe it. */
export function isOutdated(machine: MachineState, wanted: Wanted): boolean {
  return machine.needsRestart || machine.newPackage !== undefined || changedFiles(machine, wanted).length > 0;
}
