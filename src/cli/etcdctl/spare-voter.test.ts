import { expect, test } from "vitest";
import { SpareVoter } from "./spare-voter.js";

// Each word has the ready pods of one round, and the rounds are ten seconds apart. A "+" says that pod 0 has restarted.
test.each<readonly [what: string, members: number, rounds: string]>([
  ["five have become three", 5, "01234 013 013 0123 023 023 0123 123 123 0123+"],
  ["four have become three", 4, "013 0123 023 0123 123 0123+"],
  ["seven have become four", 7, "0124 0134 0234 1234 01234+"],
  ["a shrink has ended during which one round of probes failed", 5, "013 - 023 0123 123 0123+"],
  ["pod 0 has restarted and the others have a quorum", 5, "013 013+ 013+ 0123+"],
  ["no other pod has stopped", 5, "01234 01234 01234"],
  ["the others have kept a quorum without it", 5, "1234 1234 1234"],
  ["the cluster has had no quorum anyway", 5, "- - -"],
  ["it has not been ready itself", 5, "01 01 01"],
  ["the grace period is about to end", 5, Array(28).fill("013").join(" ")],
])("the spare voter stops only when %s", (_, members, text) => {
  const voter = new SpareVoter(members);
  const rounds = text.split(" ").map((word, i) => ({
    elapsedMs: i * 10_000,
    ready: (word.match(/\d/g) ?? []).map(Number),
    firstPodStart: word.includes("0") ? Number(word.endsWith("+")) : undefined,
  }));
  expect(rounds.findIndex((round) => voter.mayStop(round))).toBe(rounds.length - 1);
});
