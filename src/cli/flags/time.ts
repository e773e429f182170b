// Parses a past moment as people type it: RFC 3339, a local date and time, the output of `date`, or a duration
// before now. The result decides which data a restore or an undo brings back, so nothing is guessed. Input with
// two meanings, or with none, is rejected with the cause and an unambiguous way to write it.

import { formatTime, quoteText, ValueError } from "#base";
import { hoursOfZone, withNumericDate } from "./date-output.js";

/** The current time and the local time zone, which relative and local times depend on. */
export interface Now {
  readonly timeMs: number;
  /** Such as Europe/Berlin. */
  readonly zone?: string;
  /** Returns how far local time is ahead of UTC at the given moment. */
  offsetMsAt(timeMs: number): number;
}

/** Returns the time and the time zone of this process. */
export function localNow(): Now {
  return {
    timeMs: Date.now(),
    zone: new Intl.DateTimeFormat().resolvedOptions().timeZone,
    offsetMsAt: (timeMs) => -new Date(timeMs).getTimezoneOffset() * MINUTE_MS,
  };
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

const EXAMPLES = 'write it as 2026-12-26T14:05:00Z, "2026-12-26 14:05" in local time, or "10m ago"';

/**
 * Parses a time, and returns it in milliseconds since the Unix epoch.
 * @param revisionFlag the flag that takes a revision instead, which the error for a bare number suggests
 * @throws ValueError if the time is invalid, ambiguous or in the future. The message does not repeat `text`.
 */
export function parseTime(text: string, now: Now, revisionFlag: string): number {
  const words = text.trim().replace(/^(["'])(.*)\1$/, "$2");
  const timeMs = Math.floor(momentOf(words.trim().replace(/\s+/g, " "), now, revisionFlag));
  if (!(timeMs >= 0)) throw new ValueError("this time is before 1970");
  if (timeMs <= now.timeMs) return timeMs;
  const local = withOffset(now.timeMs, now.offsetMsAt(now.timeMs));
  throw new ValueError(`this time is in the future: it is now ${formatTime(now.timeMs)} (locally ${local})`);
}

function momentOf(text: string, now: Now, revisionFlag: string): number {
  if (/^\d+$/.test(text)) {
    throw new ValueError(
      `a bare number is ambiguous: write ${revisionFlag} ${text} for a revision, ${text}s or ${text}m for seconds or minutes ago, or @${text} for a Unix time`,
    );
  }
  if (/^now$/i.test(text)) return now.timeMs;
  if (/^@\d+(\.\d+)?$/.test(text)) return Math.round(Number(text.slice(1)) * 1000);
  if (/^(\d{4}-\d\d?-\d\d?|today|yesterday)$/i.test(text))
    throw new ValueError(`a day without a time of day is ambiguous: add one, as in "${text} 14:05"`);
  if (/^\d\d?[/.-]\d\d?[/.-]\d{2,4}\b/.test(text))
    throw new ValueError("the order of day and month is ambiguous: write the date as YYYY-MM-DD");
  const numeric = withNumericDate(text).replace(BASIC_FORMAT, "$1-$2-$3T$4:$5:$6");
  const timeMs = calendarTimeOf(numeric, now) ?? relativeTimeOf(text, now);
  if (timeMs === undefined) throw new ValueError(`this is not a time: ${EXAMPLES}`);
  return timeMs;
}

const UNITS: readonly (readonly [name: RegExp, ms: number])[] = [
  [/^ms$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^(m|mins?|minutes?)$/i, MINUTE_MS],
  [/^(h|hrs?|hours?)$/i, HOUR_MS],
  [/^(d|days?)$/i, DAY_MS],
  [/^(w|weeks?)$/i, 7 * DAY_MS],
];

/** Parses `10m`, `-10m`, `1h30m ago` or `2 days ago`. A day is 24 hours. */
function relativeTimeOf(text: string, now: Now): number | undefined {
  const duration = text.replace(/^-| ago$/gi, "");
  if (!/^(\d+(\.\d+)? ?[a-z]+ ?)+$/i.test(duration)) return undefined;
  let timeMs = now.timeMs;
  for (const [, count, name] of duration.matchAll(/([\d.]+) ?([a-z]+)/gi)) {
    if (name === "M") throw new ValueError('"M" could mean minutes or months: write "m" for minutes');
    const unit = UNITS.find(([pattern]) => pattern.test(name));
    if (unit === undefined)
      throw new ValueError(`${quoteText(name)} is not one of the units ms, s, m, h, d and w: ${EXAMPLES}`);
    timeMs -= Number(count) * unit[1];
  }
  return timeMs;
}

/** ISO 8601 without separators, as in the names of backups. */
const BASIC_FORMAT = /^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)/i;
const DAY = /(?:(?<year>\d{4})[-/](?<month>\d\d?)[-/](?<day>\d\d?)[t ]|(?<named>today|yesterday) )?/;
const CLOCK =
  /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?(?: ?(?<half>[ap]m))?/;
/** Go prints the name of the zone after its offset. */
const ZONE = /(?: ?(?:utc|gmt)?(?<offset>[+-]\d\d?(?::?\d\d)?)(?: [a-z]+)?| ?(?<zone>[a-z][a-z_/]*))?/;
const CALENDAR_TIME = new RegExp(`^${DAY.source}${CLOCK.source}${ZONE.source}$`, "i");

type Fields = Readonly<Record<string, string | undefined>>;

/** Parses a time of day, with an optional day before it and an optional time zone after it. */
function calendarTimeOf(text: string, now: Now): number | undefined {
  const fields: Fields | undefined = CALENDAR_TIME.exec(text)?.groups;
  if (fields === undefined) return undefined;
  const offsetMs = fields["zone"] === undefined ? offsetOf(fields) : offsetOfZone(fields["zone"], now);
  const wallNowMs = now.timeMs + (offsetMs ?? now.offsetMsAt(now.timeMs));
  const wallMs = midnightOf(fields, wallNowMs) + timeOfDay(fields);
  return offsetMs === undefined ? fromLocal(wallMs, now) : wallMs - offsetMs;
}

function offsetOfZone(zone: string, now: Now): number {
  const hours = hoursOfZone(zone, now.zone);
  if (hours !== undefined) return hours * HOUR_MS;
  throw new ValueError(
    `time zone names such as ${quoteText(zone)} are ambiguous or unknown: write Z or an offset such as +01:00`,
  );
}

/** Returns undefined for local time. */
function offsetOf({ offset }: Fields): number | undefined {
  if (offset === undefined) return undefined;
  const [, hours, minutes = "0"] = /^.(\d\d??):?(\d\d)?$/.exec(offset) ?? [];
  if (Number(hours) > 23 || Number(minutes) > 59) throw new ValueError(`there is no UTC offset ${offset}`);
  return (offset[0] === "-" ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS);
}

/** Returns the start of the day. Like every `wallMs` here, it is the reading of a clock, taken as UTC. */
function midnightOf({ year, month, day, named }: Fields, wallNowMs: number): number {
  if (year === undefined)
    return wallNowMs - (wallNowMs % DAY_MS) - (named?.toLowerCase() === "yesterday" ? DAY_MS : 0);
  const date = new Date(0);
  date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  if (date.getUTCMonth() + 1 !== Number(month) || date.getUTCDate() !== Number(day))
    throw new ValueError(`there is no day ${year}-${month}-${day}: the order is year, month, day`);
  return date.getTime();
}

function timeOfDay({ hour, minute, second = "00", fraction = "", half }: Fields): number {
  const isHour = half === undefined ? Number(hour) < 24 : Number(hour) >= 1 && Number(hour) <= 12;
  if (!isHour || Number(minute) > 59 || Number(second) > 59)
    throw new ValueError(`there is no time of day ${hour}:${minute}:${second}${half ?? ""}`);
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  const ms = Number(fraction.padEnd(3, "0").slice(0, 3));
  return hours * HOUR_MS + Number(minute) * MINUTE_MS + Number(second) * 1000 + ms;
}

/** Finds the one moment at which local clocks showed `wallMs`. */
function fromLocal(wallMs: number, now: Now): number {
  const nearby = [...new Set([now.offsetMsAt(wallMs - DAY_MS), now.offsetMsAt(wallMs + DAY_MS)])];
  const valid = nearby.filter((offsetMs) => now.offsetMsAt(wallMs - offsetMs) === offsetMs);
  if (valid.length === 1) return wallMs - valid[0];
  const cause =
    valid.length === 0
      ? "does not exist, because the clocks were set forward for daylight saving time"
      : "occurred twice, because the clocks were set back at the end of daylight saving time";
  const choices = nearby.map((offsetMs) => withOffset(wallMs - offsetMs, offsetMs));
  throw new ValueError(`this local time ${cause}: write ${choices.join(" or ")}`);
}

function withOffset(timeMs: number, offsetMs: number): string {
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return formatTime(timeMs + offsetMs).replace("Z", `${offsetMs < 0 ? "-" : "+"}${offset}`);
}
