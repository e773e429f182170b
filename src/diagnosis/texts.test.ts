import { expect, test } from "vitest";
import { size } from "#text";

// As etcdctl prints them.
test.each([
  [0, "0 B"],
  [10, "10 B"],
  [999, "999 B"],
  [9949, "9.9 kB"],
  [20_480, "20 kB"],
  [21_500, "22 kB"],
  [999_999, "1.0 MB"],
  [2_147_483_648, "2.1 GB"],
  [2 ** 64, "18 EB"],
])("%d bytes are %s", (bytes, text) => {
  expect(size(bytes)).toBe(text);
});
