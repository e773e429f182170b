// Compares the timer wheel with a plain list of deadlines, on a manual clock.

import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { ManualClock } from "#testing";
import { type Deadline, DeadlineWheel } from "./deadlines.js";

class Probe implements Deadline {
  dueAt = Number.POSITIVE_INFINITY;
  slot: Deadline[] | undefined = undefined;
  slotIndex = 0;
  firedAt = -1;

  constructor(private readonly clock: ManualClock) {}

  onDeadline(): void {
    this.firedAt = this.clock.now();
  }
}

test("a deadline fires never early and at most one slot late, over many turns of the wheel", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ delay: fc.nat(30_000), disarmAfter: fc.nat(60_000) }), {
        minLength: 1,
        maxLength: 60,
      }),
      (plans) => {
        const clock = new ManualClock();
        const wheel = new DeadlineWheel(clock);
        const start = clock.now();
        const probes = plans.map(({ delay, disarmAfter }) => {
          const probe = new Probe(clock);
          wheel.arm(probe, start + delay);
          if (disarmAfter < 20_000) clock.setTimer(disarmAfter, () => wheel.disarm(probe));
          return { probe, due: start + delay, disarmedAt: start + disarmAfter };
        });
        clock.advance(31_000);
        for (const { probe, due, disarmedAt } of probes) {
          const disarmed = disarmedAt - start < 20_000 && disarmedAt < due;
          if (disarmed) expect(probe.firedAt).toBe(-1);
          else if (disarmedAt - start >= 20_000 || disarmedAt > due + 5) {
            expect(probe.firedAt).toBeGreaterThanOrEqual(due);
            expect(probe.firedAt).toBeLessThanOrEqual(due + 10);
          }
        }
        expect(wheel["count"]).toBe(0);
      },
    ),
    { numRuns: 200 },
  );
});

test("no timer runs while nothing is armed, and only one however many deadlines are", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  expect(clock.pending).toBe(0);
  const probes = Array.from({ length: 1_000 }, () => new Probe(clock));
  for (const [i, probe] of probes.entries()) wheel.arm(probe, clock.now() + 50 + i);
  expect(clock.pending).toBe(1);
  clock.advance(2_000);
  expect(probes.every((probe) => probe.firedAt >= 0)).toBe(true);
  expect(clock.pending).toBe(0);
});

test("the timer sleeps until the deadline instead of polling for it", () => {
  const clock = new ManualClock();
  const setTimer = vi.spyOn(clock, "setTimer");
  new DeadlineWheel(clock).arm(new Probe(clock), clock.now() + 500);
  expect(setTimer).toHaveBeenCalledTimes(1);
  expect(setTimer.mock.calls[0][0]).toBeGreaterThanOrEqual(500);
});

test("arming again replaces the deadline", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  const probe = new Probe(clock);
  wheel.arm(probe, clock.now() + 100);
  wheel.arm(probe, clock.now() + 300);
  clock.advance(200);
  expect(probe.firedAt).toBe(-1);
  clock.advance(200);
  expect(probe.firedAt).toBeGreaterThan(0);
});

test("a deadline in the past fires at the next slot", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  const probe = new Probe(clock);
  wheel.arm(probe, clock.now() - 50);
  clock.advance(10);
  expect(probe.firedAt).toBeGreaterThan(0);
});

test("a deadline that is armed when another fires does not hold up a third", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  const [second, late] = [new Probe(clock), new Probe(clock)];
  class First extends Probe {
    override onDeadline(): void {
      wheel.arm(late, clock.now() + 4_000);
    }
  }
  const start = clock.now();
  wheel.arm(new First(clock), start + 10);
  wheel.arm(second, start + 50);
  clock.advance(5_000);
  expect(second.firedAt - start).toBeLessThanOrEqual(60);
});

test("after a pause longer than a turn of the wheel everything due fires once", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  let fired = 0;
  class Counter extends Probe {
    override onDeadline(): void {
      fired++;
    }
  }
  for (let i = 0; i < 100; i++) wheel.arm(new Counter(clock), clock.now() + i * 200);
  clock.advance(60_000);
  expect(fired).toBe(100);
});

test("firing many deadlines does not rescan the later ones in the same slot for each", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  const start = clock.now();
  const later = start + 10_240;
  let looks = 0;
  const dueAt = {
    get: () => {
      looks++;
      return later;
    },
    set: () => {},
  };
  for (let i = 0; i < 1_000; i++) wheel.arm(Object.defineProperty(new Probe(clock), "dueAt", dueAt), later);
  const probes = Array.from({ length: 1_000 }, () => new Probe(clock));
  for (const probe of probes) wheel.arm(probe, start + 5_120);
  clock.advance(5_130);
  expect(probes.every(({ firedAt }) => firedAt > 0)).toBe(true);
  expect(looks).toBeLessThanOrEqual(2_000);
});

test("a firing deadline can disarm or postpone others", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  const [disarmed, late] = [new Probe(clock), new Probe(clock)];
  class First extends Probe {
    override onDeadline(): void {
      wheel.disarm(disarmed);
      wheel.arm(late, clock.now() + 100);
    }
  }
  const due = clock.now() + 50;
  for (const one of [new First(clock), disarmed, late]) wheel.arm(one, due);
  clock.advance(1_000);
  expect(disarmed.firedAt).toBe(-1);
  expect(late.firedAt).toBeGreaterThanOrEqual(due + 100);
});

test("deadlines fire on time after others were disarmed from their slot, or armed for a later time", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  const probes = [900, 100, 100, 100, 100].map((delayMs) => {
    const probe = new Probe(clock);
    wheel.arm(probe, clock.now() + delayMs);
    return probe;
  });
  for (const i of [1, 4]) wheel.disarm(probes[i]);
  const setTimer = vi.spyOn(clock, "setTimer");
  clock.advance(1000);
  expect(probes.map(({ firedAt }) => firedAt)).toEqual([1900, -1, 1100, 1100, -1]);
  expect(setTimer.mock.calls.map(([delayMs]) => delayMs)).toEqual([800]);
});

test("a wheel that has been idle for several revolutions sets its timer for the new deadline", () => {
  const clock = new ManualClock();
  const wheel = new DeadlineWheel(clock);
  clock.advance(60_000);
  const setTimer = vi.spyOn(clock, "setTimer");
  for (const delayMs of [100, 100, 200]) wheel.arm(new Probe(clock), clock.now() + delayMs);
  expect(setTimer.mock.calls.map(([delayMs]) => delayMs)).toEqual([100]);
});
