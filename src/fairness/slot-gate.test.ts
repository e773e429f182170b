import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import type { Account } from "./account.js";
import { Lane } from "./lane.js";
import { QUANTUM } from "./limits.js";
import { SlotGate } from "./slot-gate.js";

const SLOTS = 3;

/** Runs operations as ranges run: through the gate, and then one slice per turn. */
class Member extends ManualClock {
  readonly gate = new SlotGate(SLOTS);
  private readonly lane = new Lane(this, 1);
  private nextTurn: (() => void) | undefined;
  slotsMost = 0;

  override setNext(callback: () => void): void {
    this.nextTurn = callback;
  }

  submit(account: Account, slices: number, onEnd = () => {}): void {
    const { gate } = this;
    let left = slices;
    const step = () => {
      if (--left > 0) gate.onSlice(account);
      else {
        gate.onEnd(account);
        onEnd();
      }
      return left > 0;
    };
    const start = () => {
      gate.onStart(account);
      this.slotsMost = Math.max(this.slotsMost, gate.inFlight / QUANTUM);
      this.lane.add({ account, step });
    };
    gate.admit({ account, cost: QUANTUM, bytes: 0, call: { cancelled: false }, start, drop: () => {} });
  }

  /** Returns the number of turns until the condition holds or nothing is left to do. */
  runUntil(isDone: () => boolean): number {
    let turns = 0;
    for (; !isDone() && this.nextTurn !== undefined; turns++) {
      const turn = this.nextTurn;
      this.nextTurn = undefined;
      turn();
    }
    return turns;
  }
}

// Newcomers have credit, so at first two heavy clients can take all but one slot.
test.each([
  [1, 0],
  [2, 5],
])("short operations do not wait for the long ones of %i other clients", (heavyClients, endedBefore) => {
  const member = new Member();
  let longEnded = 0;
  for (let client = 0; client < heavyClients; client++) {
    const connections = Array.from({ length: 4 }, () => ({ client: `heavy-${client}` }));
    for (let i = 0; i < 40; i++) member.submit(connections[i % 4], 10_000, () => longEnded++);
  }
  member.runUntil(() => longEnded >= endedBefore);
  const light = { client: "light" };
  const [burst, slices] = [20, 50];
  for (let round = 0; round < 5; round++) {
    let ended = 0;
    for (let i = 0; i < burst; i++) member.submit(light, slices, () => ended++);
    const equalShare = burst * slices * (heavyClients + 1);
    expect(member.runUntil(() => ended === burst)).toBeLessThan(1.5 * equalShare);
    expect(ended).toBe(burst);
  }
});

test("many clients share the slots and the reserve, and give all of them back", () => {
  const member = new Member();
  let ended = 0;
  for (let i = 0; i < 200; i++) member.submit({ client: `client-${i % 20}` }, 1 + i, () => ended++);
  member.runUntil(() => false);
  expect(member.slotsMost).toBeLessThanOrEqual(2 * SLOTS);
  expect([ended, member.gate.inFlight]).toEqual([200, 0]);
});
