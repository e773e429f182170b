// The checks of `etcdutl snapshot verify` on an archive: that no file is missing, and that the entries after
// each full backup lead to the next one.

import { type Base, chainFrom, type History, isEmptySegment } from "../archive/index.js";
import { type Inventory, missingAfter, missingBase } from "./inventory.js";
import type { Route } from "./route.js";

/** Returns the route from a base to the next one, or else to the end of its span. */
export function routeAfter(history: History, base: Base): Route {
  const chain = chainFrom(history, base.index);
  const end = chain.at(-1)?.last ?? base.index;
  const next = history.bases.find(({ index }) => base.index < index && index <= end);
  const index = next?.index ?? end;
  // The segment after the next base is included, to check that it continues the one before it.
  const segments = chain.filter(({ first }) => first <= index + 1);
  const start = { backup: base.name, history, base };
  return { ...start, segments, index, revision: next?.revision, isOpenEnded: false, timeMs: undefined };
}

/** Returns one message for each file or run of files that a listing lacks. */
export function missingFiles(inventory: Inventory): string[] {
  return inventory.histories.flatMap((history) => {
    if (history.spans.length === 0)
      return isSuperseded(history, inventory) ? [] : missingBase(inventory, history);
    // Retention deletes the oldest full backup first, and then the file that refers to it.
    const lost = inventory.lostBases.filter(
      ({ path, index }) => path.includes(`/${history.id}/`) && index > history.spans[0].from.index,
    );
    return [
      ...lost.map(({ name, path }) => `the full backup ${name}, to which ${path} refers, is missing`),
      ...history.gaps.map(({ from }) => missingAfter(history, from.index)),
    ];
  });
}

/** Two members can each begin a directory at the same time. They then both continue one of the two. */
function isSuperseded({ id, clusterId, segments }: History, { histories, lostBases }: Inventory): boolean {
  const tip = segments.at(-1);
  if (tip === undefined || !segments.every(isEmptySegment)) return false;
  if (lostBases.some(({ path }) => path.includes(`/${id}/`))) return false;
  return histories.some(
    (other) => other.clusterId === clusterId && other.spans.some(({ to }) => to.timeMs > tip.timeMs),
  );
}
