// Observes the cluster and then the machines. That order matters: a list of members that is older than a machine's
// state can only name a member that is gone, whose removal does nothing.

import { clientUrlAt, Facts, hostOf, quorumsIn } from "./facts.js";
import type { Goal } from "./goal.js";
import type { Cluster, Machine, Probe } from "./ports.js";

export interface World {
  readonly cluster: Cluster;
  /** By address, for each of the goal's places. */
  readonly machines: ReadonlyMap<string, Machine>;
}

/** @param last spares the probes of machines that were neither members nor running, each of which may time out */
export async function observe(
  { cluster, machines }: World,
  goal: Goal,
  last: Facts | undefined,
): Promise<Facts> {
  const probes = new Map<string, Probe>();
  const probeAll = async (urls: readonly string[]): Promise<void> => {
    const missing = [...new Set(urls)].filter((url) => !probes.has(url));
    const results = await Promise.all(missing.map((url) => cluster.probe(url)));
    for (const [i, url] of missing.entries()) probes.set(url, results[i]);
  };
  const hosts = goal.places.map(({ host }) => host);
  const urlsOf = (some: readonly string[]): string[] => some.map((host) => clientUrlAt(host, goal));
  await probeAll(
    urlsOf(hosts.filter((host) => !last?.quorum || last.memberAt(host) || last.machineAt(host)?.isActive)),
  );
  if (quorumsIn(probes).length === 0) await probeAll(urlsOf(hosts));

  const partial = new Facts(probes, new Map());
  const unseen = partial.members.filter((member) => member.clientUrls.length > 0 && !partial.probeOf(member));
  await probeAll(
    unseen.flatMap(({ clientUrls, peerUrls }) => [...clientUrls, ...urlsOf([hostOf(peerUrls[0])])]),
  );

  const states = await Promise.all(
    [...machines].map(async ([host, one]) => [host, await one.inspect()] as const),
  );
  return new Facts(probes, new Map(states));
}
