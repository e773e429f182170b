// Tests how lists of changes are joined and sent to another thread.

import { expect, test } from "vitest";
import { ChangeList } from "./changes.js";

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
