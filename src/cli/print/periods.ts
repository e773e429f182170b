// Describes the spans and gaps of a backup location, for `etcdctl backup list` and `etcdutl snapshot verify`.

import type { Period } from "#backup";
import { formatTime } from "#base";

/** Returns one line for each period. */
export function periodLines(periods: readonly Period[]): string {
  const lines = periods.map(({ kind, from, to, history, historyId, clusterId }) => {
    const label = kind === "span" ? "Can be restored:" : "GAP, cannot be restored: between";
    const word = kind === "span" ? "to" : "and";
    const times = `${formatTime(from.timeMs)} ${word} ${formatTime(to.timeMs)}`;
    return `${label} ${times}, revisions ${from.revision} ${word} ${to.revision} (archive directory ${history}${historyId ? ` with the history ID ${historyId}` : ""}, cluster ${clusterId})\n`;
  });
  return lines.join("");
}
