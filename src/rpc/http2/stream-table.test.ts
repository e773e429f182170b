// Compares the stream table with a Map, using random IDs of any spacing.

import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Http2Stream } from "./stream.js";
import { StreamTable } from "./stream-table.js";

test("is a map from ids to streams", async () => {
  const ids = fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 0x7fffffff }));
  await fc.assert(
    fc.property(fc.array(fc.tuple(ids, fc.boolean()), { maxLength: 300 }), (steps) => {
      const table = new StreamTable();
      const model = new Map<number, Http2Stream>();
      for (const [id, adds] of steps) {
        if (adds && !model.has(id)) {
          const stream = { id } as Http2Stream;
          table.add(stream);
          model.set(id, stream);
        } else if (!adds) {
          table.delete(id);
          model.delete(id);
        }
        expect(table.get(id)).toBe(model.get(id));
        expect(table.size).toBe(model.size);
      }
      for (const [id, stream] of model) expect(table.get(id)).toBe(stream);
      expect(table.all().map(({ id }) => id)).toEqual([...model.keys()].sort((a, b) => a - b));
    }),
  );
});

test("frees its memory", () => {
  const table = new StreamTable();
  for (let id = 1; id < 20_000; id += 2) table.add({ id } as Http2Stream);
  for (let id = 1; id < 20_000; id += 2) table.delete(id);
  expect(table.size).toBe(0);
  expect(Reflect.get(table, "slots").length).toBeLessThanOrEqual(256);
});

test("sorts only the streams that are wanted", () => {
  const table = new StreamTable();
  let looks = 0;
  for (let id = 1; id < 20_000; id += 2) {
    const stream = { closed: id % 5_000 !== 1 };
    const get = (): number => {
      looks++;
      return id;
    };
    table.add(Object.defineProperty(stream, "id", { get }) as unknown as Http2Stream);
  }
  looks = 0;
  expect(table.all(({ closed }) => !closed).map(({ id }) => id)).toEqual([1, 5_001, 10_001, 15_001]);
  expect(looks).toBeLessThan(50);
});
