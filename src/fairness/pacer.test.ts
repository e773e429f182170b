// Tests when long work rests, and that several kinds of it share one limit.

import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { Pacer } from "./pacer.js";

const [HEAVY, LIGHT] = [{ client: "host" }, { client: "host" }];

test.each([
  ["does not rest on an idle member", [], 0, false],
  ["does not rest for the calls of its own connection", [HEAVY], 0, false],
  ["rests for another connection, even of the same client", [LIGHT, HEAVY], 0, true],
  ["does not rest for a call that is long over", [LIGHT, HEAVY], 500, false],
])("long work %s", (_title, callers, agoMs, rests) => {
  const clock = new ManualClock();
  const pacer = Pacer.of(clock);
  for (const caller of callers) pacer.onShortCall(caller, clock.now());
  clock.advance(agoMs + 1000);
  expect(pacer.restsAfter(HEAVY, 1000, () => {})).toBe(rests);
});

test("connections that all cause long work do not rest for each other", () => {
  const clock = new ManualClock();
  const pacer = Pacer.of(clock);
  const accounts = [HEAVY, { client: "other" }];
  for (const account of accounts) pacer.restsAfter(account, 10, () => {});
  for (const account of accounts) pacer.onShortCall(account, clock.now());
  expect(pacer.restsAfter(HEAVY, 10, () => {})).toBe(false);
});

test("the rests of all users of one event loop follow each other", () => {
  const clock = new ManualClock();
  clock.setNext = (callback) => callback();
  const beganMs = clock.now();
  const resumedMs: number[] = [];
  Pacer.of(clock).onShortCall(LIGHT, beganMs);
  for (const tookMs of [10, 5, 900]) {
    const own = Object.assign(Object.create(clock), { wrapped: clock });
    Pacer.of(own).restsAfter(HEAVY, tookMs, () => resumedMs.push(clock.now() - beganMs));
  }
  for (let ms = 0; ms < 500; ms++) clock.advance(1);
  expect(resumedMs).toEqual([20, 30, 230]);
});
