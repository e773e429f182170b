// Fuzzy name matching, for the "did you mean" suggestions in error messages.

/**
 * Returns the Levenshtein distance: the number of characters to insert, delete or replace to turn `a` into
 * `b`.
 */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      next.push(Math.min(row[j] + 1, next[j - 1] + 1, row[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1)));
    }
    row = next;
  }
  return row[b.length];
}

/** Returns the entry of `names` that a misspelled `name` probably meant, ignoring case and hyphens. */
export function nearestName(name: string, names: readonly string[]): string | undefined {
  const plain = (text: string): string => text.toLowerCase().replaceAll("-", "");
  const wanted = plain(name);
  const distances = names.map((one) => [editDistance(wanted, plain(one)), one] as const);
  const [distance, nearest] = distances.reduce((best, one) => (one[0] < best[0] ? one : best));
  if (distance <= Math.min(3, wanted.length / 2)) return nearest;
  return names.find((one) => plain(one).startsWith(wanted) || wanted.startsWith(plain(one)));
}
