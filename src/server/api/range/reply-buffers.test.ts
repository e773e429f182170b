import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { REPLY_BUFFERS_MAX } from "../../limits.js";
import { ReplyBuffers } from "./ranges.js";

test("reuses buffers, lends a bounded number, and frees the unused ones", () => {
  const clock = new ManualClock();
  const buffers = new ReplyBuffers(clock);
  const first = buffers.acquire();
  buffers.giveBack(first);
  expect(buffers.acquire()).toBe(first);
  const taken = Array.from({ length: REPLY_BUFFERS_MAX - 1 }, () => {
    expect(buffers.mayLend).toBe(true);
    return buffers.acquire();
  });
  expect(buffers.mayLend).toBe(false);
  buffers.giveBack(taken[0]);
  expect(buffers.mayLend).toBe(true);
  // The others are lost with their connections: they stop counting once all is quiet.
  clock.advance(5000);
  expect(buffers.acquire()).not.toBe(taken[0]);
  expect(buffers.mayLend).toBe(true);
});
