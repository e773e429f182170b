// A line-based diff of two strings, with which the web console shows what changed between two versions of a
// key.

export interface DiffLine {
  readonly sign: " " | "+" | "-";
  readonly text: string;
}

/** The number of unchanged lines shown around a change. */
const CONTEXT = 2;
/**
 * If the table of the diff would have more cells than this, all differing lines are shown as changed instead.
 */
const CELLS_MAX = 4_000_000;

export function diffLines(before: string, after: string): DiffLine[] {
  const [a, b] = [before.split("\n"), after.split("\n")];
  let head = 0;
  while (head < a.length && head < b.length && a[head] === b[head]) head++;
  let tail = 0;
  while (tail < a.length - head && tail < b.length - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const middle = changes(a.slice(head, a.length - tail), b.slice(head, b.length - tail));
  return [
    ...signed(" ", a.slice(Math.max(0, head - CONTEXT), head)),
    ...middle,
    ...signed(" ", a.slice(a.length - tail, a.length - tail + CONTEXT)),
  ];
}

/** Lines in the longest common subsequence are unchanged. All others were removed or added. */
function changes(a: readonly string[], b: readonly string[]): DiffLine[] {
  const width = b.length + 1;
  if (a.length * b.length > CELLS_MAX) return [...signed("-", a), ...signed("+", b)];
  const common = new Uint32Array((a.length + 1) * width);
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      const at = i * width + j;
      common[at] = a[i] === b[j] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
    }
  }
  const out: DiffLine[] = [];
  let [i, j] = [0, 0];
  while (i < a.length && j < b.length) {
    const at = i * width + j;
    if (a[i] === b[j]) {
      out.push({ sign: " ", text: a[i++] });
      j++;
    } else if (common[at + width] >= common[at + 1]) out.push({ sign: "-", text: a[i++] });
    else out.push({ sign: "+", text: b[j++] });
  }
  return [...out, ...signed("-", a.slice(i)), ...signed("+", b.slice(j))];
}

function signed(sign: DiffLine["sign"], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ sign, text }));
}
