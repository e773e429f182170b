// Tests the error of a call that has not reached its server.

import { expect, test } from "vitest";
import { StatusCode } from "#proto";
import { unavailable } from "./call-status.js";

test("an unreachable server gives an error that may be retried, and has a cause only if there is one", () => {
  const cause = new Error("ECONNREFUSED");
  const error = unavailable("no route", cause);
  expect([String(error), error.code, error.status.unprocessed, error.cause]).toEqual([
    "RpcStatusError: no route",
    StatusCode.Unavailable,
    true,
    cause,
  ]);
  expect("cause" in unavailable("no route")).toBe(false);
});
