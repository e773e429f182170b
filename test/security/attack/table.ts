// Formats the result of an attack as a table row. Figures that depend on the machine never fail a test, and
// are only marked when they exceed their limit.

export interface Row {
  readonly name: string;
  /** Of the honest client, in milliseconds: before and during the attack. */
  readonly quietP99: number;
  readonly p99: number | undefined;
  readonly max: number | undefined;
  /** Megabytes more than before: at the worst moment, and in the end. */
  readonly peak: number;
  readonly after: number;
  /** Milliseconds until the last attacker was cut; undefined where none is to be. */
  readonly cut: number | undefined;
  readonly processor: number;
}

export const P99_MAX_MS = 250;
export const PEAK_MAX_MB = 256;
export const AFTER_MAX_MB = 200;
export const CUT_MAX_MS = 11_000;

const COLUMNS: readonly (readonly [title: string, limit: number, read: (row: Row) => number | undefined])[] =
  [
    ["p99 before, ms", Number.POSITIVE_INFINITY, (row) => row.quietP99],
    ["p99, ms", P99_MAX_MS, (row) => row.p99],
    ["max, ms", Number.POSITIVE_INFINITY, (row) => row.max],
    ["peak, +MB", PEAK_MAX_MB, (row) => row.peak],
    ["after, +MB", AFTER_MAX_MB, (row) => row.after],
    ["cut after, ms", CUT_MAX_MS, (row) => row.cut],
    ["processor, s", Number.POSITIVE_INFINITY, (row) => row.processor],
  ];

export function printTable(rows: readonly Row[]): string {
  const limits = COLUMNS.map(([, limit]) => (Number.isFinite(limit) ? `<= ${limit}` : ""));
  const lines = [["", ...COLUMNS.map(([title]) => title)], ["limit", ...limits], ...rows.map(cells)];
  return lines
    .map(([name, ...rest]) => name.padEnd(22) + rest.map((cell) => cell.padStart(16)).join(""))
    .join("\n");
}

function cells(row: Row): string[] {
  const figures = COLUMNS.map(([, limit, read]) => {
    const value = read(row);
    return value === undefined ? "-" : `${value > limit ? "! " : ""}${Math.round(value)}`;
  });
  return [row.name, ...figures];
}
