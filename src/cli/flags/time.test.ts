import { expect, test } from "vitest";
import { formatTime } from "#base";
import { type Now, parseTime } from "./time.js";

/** Central Europe in 2026: UTC+2 from March 29 to October 25, and UTC+1 otherwise. */
const NOW: Now = {
  timeMs: Date.parse("2026-12-26T23:30:00Z"),
  offsetMsAt: (timeMs) =>
    timeMs >= Date.parse("2026-03-29T01:00:00Z") && timeMs < Date.parse("2026-10-25T01:00:00Z")
      ? 7_200_000
      : 3_600_000,
};

const parse = (text: string): string => formatTime(parseTime(text, NOW, "--to-revision"));

test.each([
  ["2026-12-26T14:05:00Z", "2026-12-26T14:05:00Z"],
  ["20261226T140500Z", "2026-12-26T14:05:00Z"],
  ["2026-12-26 14:05:00 UTC+01:00", "2026-12-26T13:05:00Z"],
  ["2026-12-26t14:05z", "2026-12-26T14:05:00Z"],
  ["2026-12-26T14:05:00.123999999Z", "2026-12-26T14:05:00.123Z"],
  ["2026-12-26 14:05:00,5 UTC", "2026-12-26T14:05:00.500Z"],
  ["2026-12-26T14:05:00-05:30", "2026-12-26T19:35:00Z"],
  ["2026-12-26T14:05:00+0530", "2026-12-26T08:35:00Z"],
  ["2026-12-26 14:05+11", "2026-12-26T03:05:00Z"],
  ["2026-12-26 14:05 UTC+2", "2026-12-26T12:05:00Z"],
  ["2026-12-26 14:05:00 +0100 CET", "2026-12-26T13:05:00Z"],
  ["2026-12-26 14:05", "2026-12-26T13:05:00Z"],
  ["2026/7/1 14:05:09", "2026-07-01T12:05:09Z"],
  [' "2026-12-26  2:05 PM"\r\n', "2026-12-26T13:05:00Z"],
  ["2026-12-26 12:05am", "2026-12-25T23:05:00Z"],
  ["2026-10-25 01:59:59", "2026-10-24T23:59:59Z"],
  ["2026-10-25 03:00", "2026-10-25T02:00:00Z"],
  ["2026-03-29 03:00", "2026-03-29T01:00:00Z"],
  ["Sun Dec  6 14:05:00 UTC 2026", "2026-12-06T14:05:00Z"],
  ["Sat Dec 26 02:05:00 PM CET 2026", "2026-12-26T13:05:00Z"],
  ["Sat 26 Dec 2026 02:05:00 PM EST", "2026-12-26T19:05:00Z"],
  ["Sat 26 Dec 14:05:00 -03 2026", "2026-12-26T17:05:00Z"],
  ["Sat, 26 Dec 2026 14:05:00 +0100", "2026-12-26T13:05:00Z"],
  ["Sun Oct 25 02:30:00 CEST 2026", "2026-10-25T00:30:00Z"],
  ["Dec 26 14:05 2026", "2026-12-26T13:05:00Z"],
  // The local day is already December 27.
  ["0:10", "2026-12-26T23:10:00Z"],
  ["14:05Z", "2026-12-26T14:05:00Z"],
  ["yesterday 14:05", "2026-12-26T13:05:00Z"],
  ["10m", "2026-12-26T23:20:00Z"],
  ["10m ago", "2026-12-26T23:20:00Z"],
  ["-1.5h", "2026-12-26T22:00:00Z"],
  ["1h30m10s", "2026-12-26T21:59:50Z"],
  ["2 Days 1 hour ago", "2026-12-24T22:30:00Z"],
  ["@1798293900.25", "2026-12-26T14:05:00.250Z"],
  ["now", "2026-12-26T23:30:00Z"],
])("%j is %s", (text, expected) => {
  expect(parse(text)).toBe(expected);
});

test.each([
  ["1234", "write --to-revision 1234 for a revision, 1234s or 1234m"],
  ["2026-10-25 02:30", /occurred twice.*2026-10-25T02:30:00\+02:00 or 2026-10-25T02:30:00\+01:00$/],
  ["2026-03-29 02:30", /does not exist.*2026-03-29T02:30:00\+01:00 or 2026-03-29T02:30:00\+02:00$/],
  ["14:05", "in the future: it is now 2026-12-26T23:30:00Z (locally 2026-12-27T00:30:00+01:00)"],
  ["2026-12-26T23:30:00.001Z", "in the future"],
  ["@1798293900000", "in the future"],
  ["2026-12-26", "without a time of day"],
  ["11/12/2026 14:05", "order of day and month"],
  ["2026-12-26 14:05 CST", 'names such as "CST"'],
  ["Sat Dec 25 14:05:00 UTC 2026", "Dec 25 2026 is not a Sat"],
  ["2026-02-29 14:05", "no day 2026-02-29"],
  ["2026-26-12 14:05", "no day 2026-26-12"],
  ["2026-12-26 24:00", "no time of day 24:00"],
  ["2026-12-26 14:05pm", "no time of day"],
  ["2026-12-26 14:05+25:00", "no UTC offset"],
  ["0026-12-26 14:05Z", "before 1970"],
  ["99999999999999w", "before 1970"],
  ["1M", "minutes or months"],
  ["1 month ago", '"month" is not one of the units'],
  ["1h30", "not a time"],
  ["in 10m", "not a time"],
  ["", "not a time"],
])("%j is rejected", (text, cause) => {
  expect(() => parse(text)).toThrow(cause);
});

test.each([
  ["America/Chicago", "2026-12-26T20:05:00Z"],
  ["Asia/Shanghai", "2026-12-26T06:05:00Z"],
])("in %s, CST has its local meaning", (zone, expected) => {
  expect(formatTime(parseTime("Sat Dec 26 14:05:00 CST 2026", { ...NOW, zone }, ""))).toBe(expected);
});
