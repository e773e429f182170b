// Finds the pairs of members with a high round-trip time, and groups these slow links by their likely cause
// for `etcdctl doctor`. A slow member makes all of its links slow, which is one fault and not one per link.

import type { MemberFacts } from "./facts.js";

export interface SlowLink {
  /** Undefined if all links in the cluster are slow. */
  readonly member?: MemberFacts;
  /** Undefined if all of the member's links are slow. */
  readonly peer?: MemberFacts;
  readonly seconds: number;
}

interface Link {
  readonly ends: readonly [MemberFacts, MemberFacts];
  readonly seconds: number;
}

/** @param roundTrip returns the round-trip time between two members in seconds, or 0 if it is unknown */
export function slowLinks(
  members: readonly MemberFacts[],
  roundTrip: (from: MemberFacts, to: MemberFacts) => number,
  secondsMax: number,
): SlowLink[] {
  const links = members.flatMap((one, i) =>
    members.slice(i + 1).flatMap((other): Link[] => {
      const seconds = Math.max(roundTrip(one, other), roundTrip(other, one));
      return seconds === 0 ? [] : [{ ends: [one, other], seconds }];
    }),
  );
  const slow = links.filter(({ seconds }) => seconds > secondsMax);
  if (slow.length === 0) return [];
  if (slow.length === links.length) return [{ seconds: longest(slow) }];
  const of = (one: MemberFacts, some: readonly Link[]) => some.filter(({ ends }) => ends.includes(one));
  const around = members.filter(
    (one) => of(one, slow).length > 0 && of(one, slow).length === of(one, links).length,
  );
  const others = slow.filter(({ ends }) => !ends.some((one) => around.includes(one)));
  return [
    ...around.map((member) => ({ member, seconds: longest(of(member, slow)) })),
    ...others.map(({ ends: [member, peer], seconds }) => ({ member, peer, seconds })),
  ];
}

function longest(links: readonly Link[]): number {
  return Math.max(...links.map(({ seconds }) => seconds));
}
