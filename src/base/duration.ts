// Parses and formats durations in the syntax of Go's `time` package, which etcd's flags, configuration files
// and option strings use. A duration is a number of nanoseconds. That is exact up to about a hundred days,
// and longer timeouts do not need nanosecond precision.

/** Thrown when a string cannot be parsed as the expected type. The message matches Go's. */
export class ValueError extends Error {
  override readonly name = "ValueError";
}

/** The largest duration that fits into Go's int64. */
const DURATION_NS_MAX = 2 ** 63;

const UNITS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  μs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};

/** Parses a duration such as `1h30m`, `1.5s`, `-100ms` or `0`, and returns it in nanoseconds. */
export function parseDuration(text: string): number {
  const quoted = JSON.stringify(text);
  const sign = /^[+-]/.exec(text)?.[0] ?? "";
  let rest = text.slice(sign.length);
  if (rest === "0") return 0;
  if (rest === "") throw new ValueError(`time: invalid duration ${quoted}`);
  let total = 0;
  while (rest !== "") {
    const part = /^(\d+\.?\d*|\.\d+)([^\d.]*)/.exec(rest);
    if (part === null) throw new ValueError(`time: invalid duration ${quoted}`);
    if (part[2] === "") throw new ValueError(`time: missing unit in duration ${quoted}`);
    const unit = UNITS[part[2]];
    if (unit === undefined) {
      throw new ValueError(`time: unknown unit ${JSON.stringify(part[2])} in duration ${quoted}`);
    }
    total += Number(part[1]) * unit;
    rest = rest.slice(part[0].length);
  }
  if (total > DURATION_NS_MAX) throw new ValueError(`time: invalid duration ${quoted}`);
  return Math.round(sign === "-" ? -total : total);
}

/** Formats a duration as Go does: `1.5s`, `100ms`, `2h0m0s`, `0s`. */
export function formatDuration(ns: number): string {
  if (ns < 0) return `-${formatDuration(-ns)}`;
  if (ns === 0) return "0s";
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${fraction(ns, 1e3)}µs`;
  if (ns < 1e9) return `${fraction(ns, 1e6)}ms`;
  const hours = Math.floor(ns / 3600e9);
  const minutes = Math.floor((ns % 3600e9) / 60e9);
  const seconds = `${fraction(ns % 60e9, 1e9)}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}

function fraction(ns: number, unit: number): string {
  const whole = Math.floor(ns / unit);
  const rest = String(ns % unit).padStart(Math.round(Math.log10(unit)), "0");
  const digits = rest.replace(/0+$/, "");
  return digits === "" ? String(whole) : `${whole}.${digits}`;
}
