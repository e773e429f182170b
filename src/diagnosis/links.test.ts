import { expect, test } from "vitest";
import type { MemberFacts } from "./facts.js";
import { slowLinks } from "./links.js";

const MEMBERS = ["a", "b", "c", "d"].map((name) => ({ name }) as MemberFacts);

test.each([
  ["none", [], []],
  ["one between two members", ["ab"], ["a-b"]],
  ["two that share no member", ["ab", "cd"], ["a-b", "c-d"]],
  ["all of a member", ["ac", "cb", "dc"], ["c"]],
  ["all of a member, and one between two others", ["ac", "cb", "dc", "ab"], ["c", "a-b"]],
  ["all", ["ab", "ac", "ad", "bc", "bd", "cd"], [""]],
])("slow links: %s", (_, slow, expected) => {
  const roundTrip = (from: MemberFacts, to: MemberFacts): number => {
    if (from === to) return 0;
    return slow.includes(from.name + to.name) ? 0.3 : 0.01;
  };
  const found = slowLinks(MEMBERS, roundTrip, 0.15);
  expect(found.map(({ member, peer }) => [member?.name, peer?.name].filter(Boolean).join("-"))).toEqual(
    expected,
  );
});

test("a link's round-trip time is known if either end reports it", () => {
  const roundTrip = (from: MemberFacts): number => (from === MEMBERS[0] ? 0.3 : 0);
  expect(slowLinks(MEMBERS.slice(0, 2), roundTrip, 0.15)).toEqual([{ seconds: 0.3 }]);
});
