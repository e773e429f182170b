import { readFileSync, renameSync } from "node:fs";
import { expect, test } from "vitest";
import { errorText, systemErrorText } from "./thrown.js";

function thrownBy(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return error;
  }
}

test("a failed file operation is reported once, in Go's wording", () => {
  const missing = thrownBy(() => readFileSync("/nowhere/file"));
  expect(errorText(missing)).toBe("open /nowhere/file: no such file or directory");
  const unmoved = thrownBy(() => renameSync("/nowhere/a", "/nowhere/b"));
  expect(errorText(unmoved)).toBe("rename /nowhere/a /nowhere/b: no such file or directory");
  const directory = thrownBy(() => readFileSync("/"));
  expect(systemErrorText(directory, "/")).toBe("read /: is a directory");
  expect(systemErrorText(new Error("other"), "/")).toBeUndefined();
});
