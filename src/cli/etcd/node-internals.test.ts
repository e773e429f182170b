import { setFlagsFromString } from "node:v8";
import { expect, onTestFinished, test, vi } from "vitest";
import { SILENT } from "#base";
import { findCollector } from "./node-internals.js";

test("the collector is found if V8 exposes it, and its absence is logged", () => {
  const logger = { ...SILENT, info: vi.fn() };
  onTestFinished(() => setFlagsFromString("--no-expose-gc"));
  setFlagsFromString("--expose-gc");
  expect(findCollector(logger)).toBeTypeOf("function");
  expect(logger.info).not.toHaveBeenCalled();

  setFlagsFromString("--no-expose-gc");
  expect(findCollector(logger)).toBeUndefined();
  expect(logger.info).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("cannot be called"), {
    node: process.version,
    error: expect.stringContaining("gc is not defined"),
  });
});
