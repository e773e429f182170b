// Tests the memory that is charged for an event, and how events are divided between responses.

import { expect, test } from "vitest";
import { EventType } from "#proto";
import { eventBytes, SharedEvent, segmentsOf } from "./events.js";

const RECORD = new Uint8Array(10);

test("an event has the type of its change, and is charged for its record and its object", () => {
  const types = [false, true].map((isDelete) => new SharedEvent(2, isDelete, RECORD).type);
  expect([types, eventBytes(RECORD)]).toEqual([[EventType.Put, EventType.Delete], 194]);
});

test.each([
  ["", 20, []],
  ["2345", 20, ["23", "45"]],
  ["2345", 19, ["2", "3", "4", "5"]],
  ["222344", 20, ["222", "3", "44"]],
])(
  "events of 10 bytes at the revisions '%s' fill responses of %i bytes with whole revisions",
  (all, max, parts) => {
    const events = Array.from(all, (digit) => new SharedEvent(Number(digit), false, RECORD));
    const segments = segmentsOf(events, max);
    expect(segments.map((segment) => segment.map(({ revision }) => revision).join(""))).toEqual(parts);
  },
);
