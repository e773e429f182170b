// Tests how lists of changes are sorted, searched, joined and sent to another thread.

import { expect, test } from "vitest";
import { utf8, utf8Text } from "#base";
import { ChangeList, Changes, DELETED, MOVED } from "./changes.js";

test.each([
  [10, ArrayBuffer],
  [70_000, SharedArrayBuffer],
])("%i changes arrive behind the receiver's own, and only many are shared", (count, Memory) => {
  const sources = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)];
  const [sent, received] = [new ChangeList(1, true), new ChangeList(1)];
  for (let i = 0; i < count; i++) sent.add(sources[i < 5 ? 1 : 2], i, 1, 2 * i);
  received.add(sources[0], 0, 1, 0);
  const fields = structuredClone(sent.fields());
  received.addAll(fields);
  received.add(sources[0], 0, 1, 0);
  expect(fields.starts.buffer).toBeInstanceOf(Memory);
  expect([0, 1, count, count + 1].map((at) => received.sourceOf(at)[0])).toEqual([1, 2, 3, 1]);
  expect([received.starts[count], received.valueLengths[count]]).toEqual([count - 1, 2 * (count - 1)]);
});

/** Makes a list from words such as "a=1" (a put), "a-" (a deletion) and "a>" (a move), in one buffer. */
function listOf(words: string, list = new ChangeList(Number.MAX_SAFE_INTEGER)): ChangeList {
  const source = utf8(words.replaceAll("=", ""));
  let start = 0;
  for (const word of words.split(" ")) {
    list.add(source, start, 1, word[1] === "-" ? DELETED : word[1] === ">" ? MOVED : word.length - 2);
    start += word.replace("=", "").length + 1;
  }
  return list;
}

function sortedWords(list: ChangeList): string {
  list.sort();
  const words = Array.from({ length: list.count }, (_, at) => {
    const [text, length] = [utf8Text(list.sourceOf(at).subarray(list.starts[at])), list.valueLengths[at]];
    return length < 0 ? text.slice(0, 2) : `${text[0]}=${text.slice(1, 1 + length)}`;
  });
  return words.join(" ");
}

test.each([
  ["a=1 b=2", "a=1 b=2"],
  ["c=333 b- a=1", "a=1 b- c=333"],
  ["a=1 a=22", "a=22"],
  ["a=1 b=2 a-", "a- b=2"],
  ["b=2 a=1 b> b>", "a=1 b=2"],
  ["a> a=1 b- b>", "a=1 b-"],
  ["b> a>", "a> b>"],
])("the changes %j are sorted as %j: the last to a key wins, unless it is a move", (words, sorted) => {
  expect(sortedWords(listOf(words))).toBe(sorted);
});

test.each([
  ["truncated", (list: ChangeList) => list.truncate(1), "a=4 b=1 d=5"],
  ["cleared", (list: ChangeList) => list.clear(), "a=4 d=5"],
])("a sorted list that is %s sorts its next changes", (_, shorten, sorted) => {
  const list = listOf("b=1 c=2 e=3");
  list.sort();
  shorten(list);
  expect(sortedWords(listOf("d=5 a=4", list))).toBe(sorted);
});

test.each([0, 1, 2, 3, 9])("a key is found, or not, if the guess is position %i", (guess) => {
  const list = listOf("b=1 d=2 f=3 h=4");
  list.truncate(3);
  const find = (key: string) => list.find(utf8(key), 0, 1, guess);
  expect([..."abcdefgh"].map(find)).toEqual([-1, 0, -1, 1, -1, 2, -1, -1]);
  list.clear();
  expect([find("b"), list.fields().parts]).toEqual([-1, []]);
});

test("a list refers to a buffer once for all of its changes, and its fields are copied unless it is sent", () => {
  const [list, source] = [new ChangeList(1), Uint8Array.of(1)];
  for (let i = 0; i < 70_000; i++) list.add(source, 0, 1, 0);
  const { parts, starts } = list.fields();
  expect([parts.length, starts.buffer instanceof ArrayBuffer]).toEqual([1, true]);
});

test.each([
  ["key", 1],
  ["lease", 2],
])("in the bucket %j, keys that differ only in their 18th byte are %i records", (bucket, count) => {
  const changes = new Changes();
  for (const length of [17, 18]) changes.delete(bucket, new Uint8Array(length));
  changes.of(bucket).sort();
  expect(changes.of(bucket).count).toBe(count);
});
