// The times of revisions, as the members report them. A member dates a revision when it applies it, so one
// that was stalled or partitioned dates it late, and one whose clock is behind dates it early.

import { partitionPoint } from "#base";

/** By `timeMs`, the member had applied `revision`. */
export interface Mark {
  readonly revision: number;
  readonly timeMs: number;
}

/**
 * Gives each revision the median of its times on the members that were running when it was written. Of two
 * times it takes the earlier one, because members fall behind more often than their clocks do.
 * @param timelines each ordered by revision
 */
export function combinedMarks(timelines: readonly (readonly Mark[])[]): Mark[] {
  const revisions = new Set(timelines.flat().map(({ revision }) => revision));
  const combined: Mark[] = [];
  for (const revision of [...revisions].sort((a, b) => b - a)) {
    const reports = timelines
      .flatMap((marks) => {
        const mark = marks.at(placeOf(marks, revision));
        return mark === undefined ? [] : { timeMs: mark.timeMs, sinceMs: marks[0].timeMs };
      })
      .sort((a, b) => a.timeMs - b.timeMs);
    const witnesses = reports.filter(({ sinceMs }, i) => i === 0 || sinceMs <= reports[0].timeMs);
    const { timeMs } = witnesses[(witnesses.length - 1) >> 1];
    combined.push({ revision, timeMs: Math.min(timeMs, combined.at(-1)?.timeMs ?? timeMs) });
  }
  return combined.reverse();
}

/** Returns the time by which a revision was written; undefined if that was before the timeline starts. */
export function timeOfChange(marks: readonly Mark[], revision: number): number | undefined {
  const place = placeOf(marks, revision);
  return place === 0 ? undefined : marks[place]?.timeMs;
}

/** Returns the index of the first mark that includes a revision, or the number of marks. */
function placeOf(marks: readonly Mark[], revision: number): number {
  return partitionPoint(marks, (mark) => mark.revision < revision);
}
