// The death of a machine in the middle of a run.

import type { Box, Site } from "./site.js";

/**
 * Makes a machine die before a request. No run can prevent a death between its last observation and its action,
 * so the harms of that one action are not counted.
 */
export function death(site: Site, box: Box, at: number): (count: number, what: string) => void {
  let phase: "alive" | "unseen" | "observing" | "seen" = "alive";
  let [harms, last] = [0, ""];
  return (count, what) => {
    if (count === at) {
      site.powerOff(box);
      [phase, harms] = ["unseen", site.harms.length];
    } else if (phase === "unseen" && what === "probe" && last !== "probe") {
      site.harms.splice(harms, Infinity, ...site.harms.slice(harms).filter(({ kind }) => kind !== "quorum"));
      phase = "seen";
    }
    last = what;
  };
}
