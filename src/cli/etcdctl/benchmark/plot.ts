// Draws the line charts of the benchmark report (page.ts) as inline SVG, with a linear or logarithmic y axis.
// The colors come from the page's style sheet, so the charts follow its light or dark theme.

export interface Line {
  /** The CSS class of the line, which sets its color. */
  readonly style: string;
  /** The y values, spaced evenly along the x axis. */
  readonly values: readonly number[];
}

interface Plot {
  readonly title: string;
  readonly lines: readonly Line[];
  /** The labels of the x axis, spaced evenly from the first value to the last. */
  readonly labels: readonly string[];
  /** Whether the y axis is logarithmic. */
  readonly isLogarithmic: boolean;
}

const [WIDTH, HEIGHT, LEFT, BOTTOM, TOP] = [640, 220, 60, 24, 12];

export function plot({ title, lines, labels, isLogarithmic }: Plot): string {
  const values = lines.flatMap((line) => line.values).filter((value) => value > 0);
  const top = ceilingOf(Math.max(1e-3, ...values));
  const low = isLogarithmic ? 10 ** Math.floor(Math.log10(Math.min(top / 10, ...values))) : 0;
  const share = (value: number): number =>
    isLogarithmic ? Math.log(Math.max(value, low) / low) / Math.log(top / low) : value / top;
  const x = (i: number, count: number): string =>
    (LEFT + (i / Math.max(1, count - 1)) * (WIDTH - LEFT - 20)).toFixed(1);
  const y = (value: number): string => (HEIGHT - BOTTOM - share(value) * (HEIGHT - BOTTOM - TOP)).toFixed(1);
  const ticks = isLogarithmic ? powersBetween(low, top) : [0, top / 4, top / 2, (3 * top) / 4, top];
  const grid = ticks.map(
    (tick) =>
      `<path class="grid" d="M${LEFT} ${y(tick)}H${WIDTH - 20}"/><text x="${LEFT - 6}" y="${y(tick)}" dy="4" text-anchor="end">${Number(tick.toPrecision(3))}</text>`,
  );
  const names = labels.map(
    (label, i) => `<text x="${x(i, labels.length)}" y="${HEIGHT - 6}" text-anchor="middle">${label}</text>`,
  );
  const paths = lines.map(({ style, values: points }) => {
    const path = points.map((value, i) => `${x(i, points.length)} ${y(value)}`).join("L");
    return `<path class="${style}" d="M${path}"/>`;
  });
  const content = [...grid, ...names, ...paths].join("");
  return `<figure><figcaption>${title}</figcaption><svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${title}">${content}</svg></figure>`;
}

/** Rounds up to a round number, for the top of the y axis. */
function ceilingOf(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 4, 6, 8, 10].map((factor) => factor * power).find((round) => round >= value) ?? 10 * power;
}

function powersBetween(low: number, top: number): number[] {
  const powers: number[] = [];
  for (let power = low; power <= top * 1.001; power *= 10) powers.push(power);
  return powers;
}
