// Verifies the archives at a location: it reads every segment, and replays every span from its first full
// backup to its end.

import { errorText } from "#base";
import type { History } from "../archive/index.js";
import { type Inventory, missingAfter, missingBase } from "./inventory.js";
import type { BackupSource } from "./source.js";

/** Returns one message for each problem. */
export async function archiveProblems(source: BackupSource, inventory: Inventory): Promise<string[]> {
  const problems = new Set<string>();
  const attempt = (work: Promise<unknown>): Promise<unknown> =>
    work.catch((error) => problems.add(errorText(error)));
  for (const history of inventory.histories) {
    for (const missing of missingFiles(inventory, history)) problems.add(missing);
    for (const segment of history.segments) await attempt(source.segments.marksOf(segment));
    for (const base of history.bases) await attempt(source.startOf({ backup: base.name, base }));
    for (const span of history.spans) {
      const route = source.routeIn({ history, span }, { revision: 0 }, "newest");
      await attempt(route.then((found) => source.withStateAt(found, undefined, async () => {})));
    }
  }
  return [...problems];
}

function missingFiles(inventory: Inventory, history: History): string[] {
  if (history.spans.length === 0) return [missingBase(inventory, history)];
  // Retention deletes the oldest full backup first, and then the file that refers to it.
  const lost = inventory.lostBases.filter(
    ({ path, index }) => path.includes(`/${history.id}/`) && index > history.spans[0].from.index,
  );
  return [
    ...lost.map(({ name, path }) => `the full backup ${name}, to which ${path} refers, is missing`),
    ...history.gaps.map(({ from }) => missingAfter(history, from.index)),
  ];
}
