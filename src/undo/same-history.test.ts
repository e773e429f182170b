import { describe, expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { type KeyValue, NO_LEASE } from "#proto";
import { contradiction, pairsOf } from "./same-history.js";

function kv(key: string, fields: Partial<KeyValue> = {}): KeyValue {
  const revisions = { createRevision: 2, modRevision: 3, version: 2 };
  return { key: utf8(key), value: utf8("v"), lease: NO_LEASE, ...revisions, ...fields };
}

/** Yields a key for each letter, and logs it. The end is logged as a full stop. */
async function* keysOf(letters: string, log: string[] = []): AsyncGenerator<KeyValue, void> {
  try {
    for (const letter of letters) {
      log.push(letter);
      yield kv(letter);
    }
  } finally {
    log.push(".");
  }
}

describe("pairsOf", () => {
  test.each([
    ["abdf", "bcde", "a- bb -c dd -e f-"],
    ["", "ab", "-a -b"],
    ["ab", "", "a- b-"],
  ])("joins %j and %j", async (old, live, expected) => {
    const nameOf = (one: KeyValue | undefined): string => (one === undefined ? "-" : utf8Text(one.key));
    const names: string[] = [];
    for await (const pair of pairsOf(keysOf(old), keysOf(live)))
      names.push(nameOf(pair.old) + nameOf(pair.live));
    expect(names.join(" ")).toBe(expected);
  });

  test("begins with the backups, does not read ahead, and closes both sides", async () => {
    const log: string[] = [];
    const pairs = pairsOf(keysOf("abc", log), keysOf("xyz", log));
    await pairs.next();
    await pairs.return();
    expect(log.join("")).toBe("ax..");
  });
});

describe("contradiction", () => {
  test.each<[string, KeyValue | undefined, KeyValue | undefined, number, boolean]>([
    ["an equal key", kv("a"), kv("a"), 5, false],
    ["another value", kv("a"), kv("a", { value: utf8("w") }), 9, true],
    ["another creation", kv("a"), kv("a", { createRevision: 1 }), 9, true],
    ["a key that the backups lack", undefined, kv("a"), 9, true],
    ["a key that was created later", undefined, kv("a", { createRevision: 6, modRevision: 6 }), 9, false],
    ["a key that the cluster lacks at that revision", kv("a"), undefined, 5, true],
    ["a key that may have been deleted later", kv("a"), undefined, 9, false],
    ["a later change", kv("a"), kv("a", { modRevision: 7, version: 3 }), 9, false],
    ["a later change without a higher version", kv("a"), kv("a", { modRevision: 7 }), 9, true],
  ])("judges %s", (_, old, live, liveRevision, isFound) => {
    expect(contradiction({ old, live }, 5, liveRevision) !== undefined).toBe(isFound);
  });
});
