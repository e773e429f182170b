// Tests which deletions belong to a mistake. "-a@5" deletes the key a at second 5, and "+a" writes it at an unknown time.
// A change that ends with a comma is in the revision of the previous one.

import { expect, test } from "vitest";
import { latin1Text } from "#base";
import { type KeyValue, NO_LEASE } from "#proto";
import { mistakeOf } from "./mistake.js";
import { planUndo } from "./plan.js";

const kvOf = (name: string) =>
  ({ key: Buffer.from(name) as Uint8Array, value: new Uint8Array(1), lease: NO_LEASE }) as KeyValue;
const OTHER = new Uint8Array(2);

test.each([
  ["a loop", "-a@0 -b@50 -c@100", undefined, "", true],
  ["a loop, and a later decision", "-a@0 -b@1 -c@62", undefined, "c", true],
  ["two later decisions", "-a@0 -b@100 -c@101", undefined, "bc", true],
  ["a namespace, and a later decision", "+a@0 -b@35 -a@40 -c@900", undefined, "c", true],
  ["a wrong write whose key is deleted much later", "+a@0 -b@899 -a@900", undefined, "ba", true],
  ["a later decision before the first key goes", "+a@0 -b@5 -c@900 -a@901", undefined, "ca", true],
  ["a wrong write", "+a@0 -b@1", undefined, "b", false],
  ["unknown times", "-a -b -c", undefined, "", true],
  ["a decision after a restart", "-a -b -c@0", undefined, "c", true],
  ["one revision that deletes several keys, and a prompt decision", "-a@0 -b, -c@5", undefined, "c", true],
  ["the same without times", "-a -b, -c", undefined, "c", true],
  ["a loop that goes on to delete several keys at once", "-a@0 -b@1 -c,", undefined, "", true],
  ["a given end", "-a@0 -b@900 -c@901", 3, "c", false],
])("%s", async (_, history, given, conflicts, mayContinue) => {
  let revision = 1;
  const changes = history.split(" ").map((word) => ({
    revision: word.endsWith(",") ? revision : ++revision,
    timeMs: word.includes("@") ? Number(word.slice(3)) * 1000 : undefined,
    user: undefined,
    key: kvOf(word[1]).key,
    after: word[0] === "+" ? { ...kvOf(word[1]), value: OTHER } : undefined,
  }));
  const keys = { atTarget: new Map([..."abc"].map((name) => [name, kvOf(name)])), current: new Map() };
  const mistake = await mistakeOf(changes, keys, 1, given);
  const plan = planUndo({ ...mistake, ...keys, liveLeases: new Set(), overwritesConflicts: false });
  expect(plan.conflicts.map(({ key }) => latin1Text(key)).join("")).toBe(conflicts);
  expect(mistake.mayContinue).toBe(mayContinue);
});

// "=a" writes the value that a had at the target, and "*a" creates it with that value. "?" is a gap.
test.each([
  ["nothing is back", "-a@0 -b@100", 0],
  ["an undo has restored the mistake", "-a@0 -b@100 *a@101", 4],
  ["an undo has reverted a write of the mistake", "+a@0 -a@1 -b@100 =a@101", 5],
  ["an undo has restored a key that was deleted in a gap", "? -b@100 *a@101", 4],
  ["the key is back with another value", "-a@0 -b@100 +a@101", 0],
  ["only a later deletion was reverted", "-a@0 -b@100 -c@100 *c@101", 0],
  ["a key that was never lost is written again", "-a@0 -b@100 =c@101", 0],
  ["a key that came back earlier is written again", "-a@0 *a@1 -b@100 =a@101", 3],
])("the last repair if %s", async (_, history, repairedAt) => {
  const changes = history.split(" ").map((word, i) => {
    const revision = i + 2;
    if (word === "?") return { after: revision - 1, upTo: revision };
    const [kind, kv] = [word[0], kvOf(word[1])];
    const value = kind === "+" ? OTHER : kv.value;
    const after = kind === "-" ? undefined : { ...kv, value, createRevision: kind === "*" ? revision : 1 };
    return { revision, timeMs: Number(word.slice(3)) * 1000, user: undefined, key: kv.key, after };
  });
  const keys = { atTarget: new Map([..."abc"].map((name) => [name, kvOf(name)])), current: new Map() };
  expect((await mistakeOf(changes, keys, 1, undefined)).repairedAt).toBe(repairedAt);
});
