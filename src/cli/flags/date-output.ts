// Understands the names in the output of `date`: English weekdays and months, and abbreviations of time zones.

import { ValueError } from "#base";

const WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

const WEEKDAY = `(?:(?<weekday>${WEEKDAYS.join("|")}),? )?`;
const MONTH = `(?<month>${MONTHS.join("|")})`;
const [DAY, YEAR, TIME] = ["(?<day>\\d\\d?)", "(?<year>\\d{4})", "(?<time>\\d\\d?:.+)"];

/** The order depends on the locale. The last one is also that of `date -R`. */
const LAYOUTS = [
  [MONTH, DAY, TIME, YEAR],
  [DAY, MONTH, TIME, YEAR],
  [DAY, MONTH, YEAR, TIME],
].map((parts) => new RegExp(`^${WEEKDAY}${parts.join(" ")}$`, "i"));

/** Hours ahead of UTC, with the abbreviations that have only this meaning in the tz database. */
// biome-ignore format: a table
const ZONES: readonly (readonly [hours: number, names: string])[] = [
  [-10, "HST"], [-9, "AKST"], [-8, "AKDT"], [-7, "MST PDT"], [-6, "MDT"], [-5, "EST"], [-4, "AST EDT"],
  [-3.5, "NST"], [-3, "ADT"], [-2.5, "NDT"], [0, "Z UTC GMT WET"], [1, "CET BST WEST WAT"],
  [2, "CEST EET CAT SAST"], [3, "EEST IDT MSK EAT"], [5, "PKT"], [7, "WIB"], [8, "HKT AWST WITA"],
  [9, "JST KST WIT"], [9.5, "ACST"], [10, "AEST"], [10.5, "ACDT"], [11, "AEDT"], [12, "NZST"], [13, "NZDT"],
];

/** The abbreviations with several meanings, each with the local time zones in which it has this one. */
const REGIONAL_ZONES: readonly (readonly [hours: number, name: string, region: RegExp])[] = [
  [-8, "PST", /^America/],
  [-6, "CST", /^America(?!.Havana)/],
  [-5, "CDT", /^America(?!.Havana)/],
  [1, "IST", /Dublin/],
  [2, "IST", /Jerusalem/],
  [5.5, "IST", /Kolkata|Calcutta/],
  [8, "CST", /Shanghai|Taipei|Macau/],
  [8, "PST", /Manila/],
];

/**
 * Turns `Sat Dec 26 14:05:00 CET 2026` into `2026-12-26 14:05:00 CET`. Any other text is returned as it is.
 * @throws ValueError if the weekday is not that of the date
 */
export function withNumericDate(text: string): string {
  const fields = LAYOUTS.map((layout) => layout.exec(text)?.groups).find((found) => found !== undefined);
  if (fields === undefined) return text;
  const { weekday, year, month, day, time } = fields;
  const monthIndex = MONTHS.indexOf(month.toLowerCase());
  const actual = WEEKDAYS[new Date(Date.UTC(Number(year), monthIndex, Number(day))).getUTCDay()];
  if (weekday !== undefined && weekday.toLowerCase() !== actual)
    throw new ValueError(
      `${month} ${day} ${year} is not a ${weekday}: correct the date, or omit the weekday`,
    );
  return `${year}-${monthIndex + 1}-${day} ${time}`;
}

/**
 * Returns how many hours a time zone is ahead of UTC, or undefined if its name is unknown or ambiguous.
 * @param localZone such as Europe/Berlin
 */
export function hoursOfZone(abbreviation: string, localZone = ""): number | undefined {
  const wanted = abbreviation.toUpperCase();
  const regional = REGIONAL_ZONES.find(([, name, region]) => name === wanted && region.test(localZone));
  return (regional ?? ZONES.find(([, names]) => names.split(" ").includes(wanted)))?.[0];
}
