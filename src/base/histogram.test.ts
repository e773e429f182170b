import { expect, test } from "vitest";
import { Histogram } from "./histogram.js";

test("the recent value is the median of the last nine observations", () => {
  const histogram = new Histogram([1]);
  for (let i = 0; i < 8; i++) histogram.observe(5);
  expect(histogram.recent).toBe(0);
  histogram.observe(5);
  expect(histogram.recent).toBe(5);
  for (let i = 0; i < 4; i++) histogram.observe(1);
  expect(histogram.recent).toBe(5);
  histogram.observe(1);
  expect(histogram).toMatchObject({ recent: 1, count: 14, sum: 50 });
});
