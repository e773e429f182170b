import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { linkedSignal, whenAborted } from "./within.js";

test("waiting for several signals leaves no listeners on the long-lived ones", async () => {
  const long = new AbortController();
  const short = new AbortController();
  const waiting = whenAborted(long.signal, short.signal);
  const { signal, stopListening } = linkedSignal(undefined, long.signal, short.signal);
  short.abort("enough");
  await waiting;
  expect(signal.reason).toBe("enough");
  stopListening();
  expect(getEventListeners(long.signal, "abort")).toEqual([]);
});
