import { expect, test } from "vitest";
import { listOf, poll, type Response } from "./poll.js";
import { reportJson } from "./report.js";
import { empty, FOUNDERS, listed, outdated, running } from "./testkit.js";

function pollM2(json: string): Promise<Response> {
  return poll({ autoJoinReport: async () => ({ state: "received", json }) }, listed(2));
}

test.each([
  empty(2, { reservedId: 2n ** 64n - 9n }),
  outdated(2),
  running(2, { founders: FOUNDERS, removed: [7n] }),
])("a report of the state $state arrives unchanged, also with fields of a later version", async (report) => {
  expect(await pollM2(reportJson(report).replace("{", '{"later":1,'))).toEqual(report);
});

test.each([
  ["no JSON", "<html>"],
  ["null", "null"],
  ["a truncated report", reportJson(empty(2)).slice(0, -1)],
  ["an unknown state", reportJson(empty(2)).replace('"empty"', '"asleep"')],
  ["a missing field", reportJson(empty(2)).replace('"hasSeenCluster"', '"other"')],
  ["the ID 0", reportJson(empty(2, { reservedId: 0n }))],
  ["an ID of more than 64 bits", reportJson(empty(2, { reservedId: 2n ** 64n }))],
  ["a URL that is no string", reportJson(empty(2)).replace('"http://m1:2380"', "1")],
])("%s counts as no response", async (_, json) => {
  expect(await pollM2(json)).toEqual({ state: "unreachable", reason: "its response is not a valid report" });
});

test("an empty member that responds at another member's address counts as no response", async () => {
  const reason = "the address leads to another member, m3";
  expect(await pollM2(reportJson(empty(3)))).toEqual({ state: "unreachable", reason });
});

test("the order and the spacing of a list do not matter", () => {
  const initialCluster = "m2=http://m2:2380, m1=http://m1:2380";
  expect(listOf({ name: "m1", initialCluster })).toEqual([listed(1), listed(2)]);
});
