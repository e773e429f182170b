// Formats sizes and durations for people, rounded to two or three digits.

const SIZES = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

export function size(bytes: number): string {
  let unit = 0;
  let value = bytes;
  while (value >= 999.5 && unit < SIZES.length - 1) [value, unit] = [value / 1000, unit + 1];
  return `${value >= 10 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${SIZES[unit]}`;
}

const UNITS: readonly (readonly [fromSeconds: number, seconds: number, unit: string])[] = [
  [172_800, 86_400, "days"],
  [7200, 3600, "hours"],
  [120, 60, "minutes"],
  [1, 1, "s"],
  [0, 0.001, "ms"],
];

/** Formats a duration in the largest unit that gives a count of at least two. */
export function duration(seconds: number): string {
  const [, size, unit] = UNITS.find(([from]) => seconds >= from) ?? UNITS[UNITS.length - 1];
  return `${Math.round(seconds / size)} ${unit}`;
}
