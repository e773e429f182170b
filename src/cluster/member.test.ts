import { expect, test } from "vitest";
import { type Member, memberJson, parseMembers } from "./member.js";

const MEMBERS: readonly Member[] = [
  {
    id: 2n ** 64n - 1n,
    name: 'a "id":5',
    peerUrls: ["http://a:1"],
    clientUrls: ["http://a:2"],
    isLearner: false,
  },
  { id: 3n, name: "", peerUrls: ["http://b:1", "http://b:2"], clientUrls: [], isLearner: true },
];

test("the member list survives a JSON round trip, with all 64 bits of the ids", () => {
  expect(parseMembers(`[${MEMBERS.map(memberJson).join()}]\n`)).toEqual(MEMBERS);
  expect(parseMembers("[]")).toEqual([]);
});

test("a non-numeric member id is parsed as 0", () => {
  expect(parseMembers('[{"id":"x"}]')?.[0].id).toBe(0n);
});

test("input that is not a JSON list of members is rejected", () => {
  for (const text of ["", "{}", "[1]", "[", "null", '[],"x":1']) expect(parseMembers(text)).toBeUndefined();
});
