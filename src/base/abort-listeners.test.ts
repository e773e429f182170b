import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { listenForAbort } from "./abort-listeners.js";

test("many callbacks share one abort listener, which is removed with the last of them", () => {
  const { signal } = new AbortController();
  const stops = Array.from({ length: 100 }, () => listenForAbort(signal, () => {}));
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  for (const stop of stops) stop();
  expect(getEventListeners(signal, "abort")).toHaveLength(0);
});

test("an abort calls the remaining callbacks once and in order, and they may unsubscribe meanwhile", () => {
  const controller = new AbortController();
  const called: number[] = [];
  const stops = [0, 1, 2, 3].map((i) =>
    listenForAbort(controller.signal, () => {
      called.push(i);
      stops[i]();
      if (i === 1) stops[2]();
    }),
  );
  stops[0]();
  const again = listenForAbort(controller.signal, () => called.push(4));
  controller.abort();
  again();
  expect(called).toEqual([1, 3, 4]);
});
