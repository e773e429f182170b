// Tests the deadlines and backoffs of a store's calls.

import { expect, test } from "vitest";
import { ManualClock, turns } from "#testing";
import { Deadlines } from "./deadlines.js";

test("a call that misses its deadline is aborted, and the error names the destination", async () => {
  const clock = new ManualClock();
  let signal: AbortSignal | undefined;
  const call = new Deadlines("s3://b", clock).within(2000, (given) => {
    signal = given;
    return new Promise(() => {});
  });
  clock.advance(2000);
  expect(await call.catch(String)).toBe("TimeoutError: s3://b did not respond within 2s");
  expect(signal?.aborted).toBe(true);
});

test("closing does not abort a call that has returned, whose response may still be read", async () => {
  const deadlines = new Deadlines("s3://b", new ManualClock());
  const signal = await deadlines.within(2000, async (given) => given);
  deadlines.close();
  expect(signal.aborted).toBe(false);
});

test("a backoff ends after its time, or fails when the store is closed", async () => {
  const clock = new ManualClock();
  const deadlines = new Deadlines("s3://b", clock);
  const [short, long] = [500, 501].map((ms) => deadlines.sleep(ms).catch(String));
  clock.advance(500);
  await turns(1);
  deadlines.close();
  expect([await short, await long]).toEqual([undefined, "Error: the access to s3://b was canceled"]);
});
