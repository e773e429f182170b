import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { Lane, type Task } from "./lane.js";
import { Pacer } from "./pacer.js";

/** The turns of the event loop come when a test says so. */
class TurnClock extends ManualClock {
  private readonly callbacks: (() => void)[] = [];

  override setNext(callback: () => void): void {
    this.callbacks.push(callback);
  }

  /** @returns whether there was anything to do */
  turn(): boolean {
    const callbacks = this.callbacks.splice(0);
    for (const callback of callbacks) callback();
    return callbacks.length > 0;
  }
}

const clock = new TurnClock();
const seen: string[] = [];

/** Has work for so many steps. */
function task(name: string, steps: number): Task {
  let left = steps;
  return {
    step: (budget) => {
      seen.push(`${name}:${budget}`);
      return --left > 0;
    },
  };
}

/** What is done in each turn until there is nothing left to do. */
function turns(): string[] {
  seen.length = 0;
  const each: string[] = [];
  while (clock.turn()) each.push(seen.splice(0).join(" "));
  return each;
}

test("each turn runs one step, and the tasks of one connection alternate", () => {
  const lane = new Lane(clock, 100);
  for (const one of [task("a", 3), task("b", 1), task("c", 2)]) lane.add(one);
  expect(turns()).toEqual(["a:100", "b:100", "c:100", "a:100", "c:100", "a:100"]);
});

test("a task that is added again keeps its position, and is queued again once it has finished", () => {
  const lane = new Lane(clock, 1);
  const first = task("first", 2);
  const second = task("second", 1);
  for (const one of [first, second, first, second]) lane.add(one);
  expect(turns()).toEqual(["first:1", "second:1", "first:1"]);
  lane.add(second);
  expect(turns()).toEqual(["second:1"]);
});

test("a client gets half of the steps beside another that has a hundred connections", () => {
  const lane = new Lane(clock, 1);
  for (let i = 0; i < 100; i++) lane.add({ ...task("greedy", 3), account: { client: "greedy" } });
  lane.add({ ...task("light", 5), account: { client: "light" } });
  expect(turns().lastIndexOf("light:1")).toBeLessThan(10);
});

test("tasks that others have completed use up no turn", () => {
  const lane = new Lane(clock, 1);
  for (let i = 0; i < 3; i++) lane.add({ ...task("done", 1), isDone: true });
  lane.add(task("open", 1));
  expect(turns()).toEqual(["open:1"]);
});

test.each([
  { allowsRest: true, stepMs: 5, restMs: 10 },
  { allowsRest: true, stepMs: 60_000, restMs: 200 },
  { allowsRest: true, stepMs: 1, restMs: 0 },
  { allowsRest: false, stepMs: 5, restMs: 0 },
])(
  "the rest after a step of $stepMs ms is $restMs ms if allowsRest is $allowsRest",
  ({ allowsRest, stepMs, restMs }) => {
    const beganMs: number[] = [];
    const step = () => {
      beganMs.push(clock.now());
      clock.advance(stepMs);
      return beganMs.length < 2;
    };
    Pacer.of(clock).onShortCall({ client: "light" }, clock.now());
    new Lane(clock, 1).add({ allowsRest, step });
    for (let ms = 0; ms < 500; ms++) {
      turns();
      clock.advance(1);
    }
    expect(beganMs[1] - beganMs[0]).toBe(stepMs + restMs);
  },
);
