import { expect, test } from "vitest";
import { declaresKey } from "./key-parameter.js";

test.each([
  ["(bytes, key) => 0", true],
  ["function decode(b, k) {}", true],
  ["({ id, size }, keyName = '') => 0", true],
  ["({ decode(\n bytes ,\n path) {} }).decode", true],
  ["(function (input, length) {})", false],
  ["(function Type$decode(r, l) {})", false],
  ["value => String(value, key)", false],
  ["(value) => String(value, key)", false],
  ["Buffer.from", false],
  ["JSON.stringify", false],
])("%j declares a key: %s", (source, expected) => {
  expect(declaresKey(new Function(`return ${source}`)())).toBe(expected);
});
