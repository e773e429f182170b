import { expect, test } from "vitest";
import { utf8 } from "#base";
import { ErrNoLeader, ErrProposalDeadline, ErrStopped, ErrTimeout, StatusCode } from "#proto";
import { METHODS, pathOf } from "../api/methods.js";
import { errorOf, outcomeOf } from "./outcome.js";
import { ReadPrefixes } from "./read-prefixes.js";

test("every method has an audit rule", () => {
  expect(METHODS.filter(({ audit }) => audit === undefined).map(pathOf)).toEqual([]);
});

test("a write that may still take effect has an unknown outcome", () => {
  const cancelled = { code: StatusCode.Canceled, message: "" };
  for (const error of [ErrTimeout, ErrProposalDeadline, ErrStopped, cancelled])
    expect(outcomeOf(error)).toBe("unknown");
  expect(outcomeOf(ErrNoLeader)).toBe("failed");
});

test("a message that could quote the request is not logged", () => {
  expect(errorOf({ code: StatusCode.Internal, message: "grpc: cannot decode hunter2" })).toBe("Internal");
});

test.each([
  ["/s/", "", true],
  ["/s/a", "/s/b", true],
  ["/", "0", true],
  ["\0", "\0", true],
  ["/r", "/s/\0", true],
  ["/r", "/s/", false],
  ["/s", "", false],
  ["/s0", "\0", false],
])("whether the range from %j to %j overlaps /s/", (key, end, expected) => {
  expect(new ReadPrefixes(["/s/"]).overlaps({ key: utf8(key), rangeEnd: utf8(end) })).toBe(expected);
});
