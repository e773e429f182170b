// Formats times of day, and looks them up in a timeline. Times are in milliseconds since 1970.

/** Returns RFC 3339 in UTC, with milliseconds only if there are any. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(".000Z", "Z");
}

/** Returns the newest mark that has no write after `timeMs`; undefined if the timeline starts later. */
export function markAt<Mark extends { readonly timeMs: number }>(
  marks: readonly Mark[],
  timeMs: number,
): Mark | undefined {
  const later = marks.findIndex((mark) => mark.timeMs > timeMs);
  return later < 0 ? marks.at(-1) : marks[later - 1];
}
