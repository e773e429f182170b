import { expect, test } from "vitest";
import { RecordLengths } from "./record-lengths.js";

test("a length is never returned for another record in the same slot", () => {
  const lengths = new RecordLengths();
  const records = [7, 7 + 648_055, 7 + 2 ** 20, 7 + 2 ** 40, 7 + 2 ** 45, 7 + 2 ** 52].flatMap((main) =>
    [0, 1, 128, 2 ** 20].map((sub) => [main, sub]),
  );
  for (const [i, [main, sub]] of records.entries()) {
    lengths.set(main, sub, 100 + i);
    for (const [j, other] of records.entries())
      expect([0, 100 + j]).toContain(lengths.get(other[0], other[1]));
  }
  expect(lengths.get(7 + 2 ** 40, 0)).toBe(112);
  expect(lengths.get(7 + 2 ** 40, 1)).toBe(113);
});
