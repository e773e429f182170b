import { expect, test, vi } from "vitest";
import { effectiveLimit, noteGoLimit } from "./memory.js";

const NONE = Number.POSITIVE_INFINITY;

test.each([
  { detected: 255, stated: 0, limit: 255 },
  { detected: 256, stated: 0, limit: 256 },
  { detected: 257, stated: 0, limit: NONE },
  { detected: NONE, stated: 100, limit: 100 },
  { detected: 200, stated: 100, limit: 100 },
  { detected: 100, stated: 200, limit: 100 },
])(
  "on a machine of 256, a detected $detected and a stated $stated make $limit",
  ({ detected, stated, limit }) => {
    expect(effectiveLimit(detected, 256, stated)).toBe(limit);
  },
);

test.each([
  { limit: NONE, GOMEMLIMIT: "200MiB", isLogged: true },
  { limit: 2 ** 28, GOMEMLIMIT: "200MiB", isLogged: false },
  { limit: NONE, GOMEMLIMIT: "off", isLogged: false },
  { limit: NONE, GOMEMLIMIT: "", isLogged: false },
  { limit: NONE, GOMEMLIMIT: undefined, isLogged: false },
])("at the limit $limit with GOMEMLIMIT=$GOMEMLIMIT, the log names the setting: $isLogged", (row) => {
  const warn = vi.fn();
  noteGoLimit(row.limit, { GOMEMLIMIT: row.GOMEMLIMIT }, { warn });
  expect(JSON.stringify(warn.mock.calls).includes("--memory-limit-bytes")).toBe(row.isLogged);
});
