// Parses and formats the header grpc-timeout, in which a client tells the server the deadline of a call. Its
// value has at most eight digits and a unit (gRPC over HTTP/2, "Requests").

const UNIT_MS: Readonly<Record<string, number>> = { n: 1e-6, u: 1e-3, m: 1, S: 1e3, M: 6e4, H: 3.6e6 };
/** Go stores durations as int64 nanoseconds, so longer timeouts are clamped to this. */
const TIMEOUT_MS_MAX = 9_223_372_036_854.775;

/** Returns the timeout in milliseconds, or undefined if the header is invalid. */
export function parseTimeout(text: string): number | undefined {
  const [, digits, unit] = /^([0-9]{1,8})([numSMH])$/.exec(text) ?? [];
  return digits === undefined ? undefined : Math.min(Number(digits) * UNIT_MS[unit], TIMEOUT_MS_MAX);
}

const COUNT_MAX = 99_999_999;

/**
 * Formats a timeout in milliseconds. It is rounded up, so that the server does not time out before the
 * client. Rounding also gives calls with the same timeout identical headers, which the server can cache.
 */
export function formatTimeout(ms: number): string {
  if (ms <= COUNT_MAX) return `${Math.ceil(Math.max(ms, 0))}m`;
  return `${Math.min(Math.ceil(ms / UNIT_MS.H), COUNT_MAX)}H`;
}
