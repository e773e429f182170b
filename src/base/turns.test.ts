import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { Lane, type Task } from "./turns.js";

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

test("active tasks take one step per turn in rotation, and the others wait for a free slot", () => {
  const lane = new Lane(clock, { tasks: 2, budget: 100 });
  lane.add(task("a", 3));
  expect(lane.hasRoomFor(task("new", 1))).toBe(true);
  lane.add(task("b", 1));
  expect(lane.hasRoomFor(task("new", 1))).toBe(false);
  lane.add(task("c", 2));
  lane.add(task("d", 1));
  expect(turns()).toEqual(["a:100", "b:100", "a:100", "c:100", "a:100", "c:100", "d:100"]);
  expect(lane.hasRoomFor(task("new", 1))).toBe(true);
});

test("a task that is added again keeps its position, and is queued again once it has finished", () => {
  const lane = new Lane(clock, { tasks: 1, budget: 1 });
  const first = task("first", 2);
  const second = task("second", 1);
  for (const one of [first, second, first, second]) lane.add(one);
  expect(turns()).toEqual(["first:1", "first:1", "second:1"]);
  lane.add(second);
  expect(turns()).toEqual(["second:1"]);
});

test("an owner's only task neither waits for another owner's backlog nor gives that backlog an extra slot", () => {
  const lane = new Lane(clock, { tasks: 1, budget: 1 });
  const [greedy, light] = [{}, {}];
  for (const name of ["a", "b"]) lane.add({ ...task(name, 3), owner: greedy });
  lane.add({ ...task("light", 1), owner: light });
  expect(turns()).toEqual(["a:1", "light:1", "a:1", "a:1", "b:1", "b:1", "b:1"]);
});
