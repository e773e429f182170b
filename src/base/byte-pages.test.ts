import { expect, test } from "vitest";
import { BytePages } from "./byte-pages.js";

const PAGE_BYTES = 64 * 1024;

test("small reservations are adjacent in one page, and a large one gets its own buffer", () => {
  const pages = new BytePages();
  const first = pages.reserve(100);
  const page = pages.buf;
  expect([first, pages.reserve(200), pages.reserve(50), pages.reserve(1)]).toEqual([0, 100, 300, 350]);
  expect(pages.buf).toBe(page);
  expect(pages.reserve(PAGE_BYTES)).toBe(0);
  expect(pages.buf).not.toBe(page);
  expect(pages.reserve(1)).toBe(351);
  expect(pages.buf).toBe(page);
});
