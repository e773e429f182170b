// Tests which calls the dispatcher serves on arrival, how long its turns are, and when it lets a client with long
// handlers rest.

import { expect, test } from "vitest";
import type { Account } from "#fairness";
import { ManualClock, turns } from "#testing";
import { Dispatcher } from "./dispatcher.js";

/** Its time passes only inside handlers, and while nothing but timers is left to run. */
class BusyClock extends ManualClock {
  workedMs = 0;
  readonly next: (() => void)[] = [];
  override now(): number {
    return super.now() + this.workedMs;
  }
  override setNext(callback: () => void): void {
    this.next.push(callback);
  }
}

/** Serves calls of these durations from each heavy client, and returns how long the event loop was idle meanwhile. */
function idleMsBeside(
  hasOtherClient: boolean,
  durations: readonly number[],
  heavyClients = 1,
  clock = new BusyClock(),
): number {
  const dispatcher = new Dispatcher(clock, () => {});
  const arrive = (client: string, calls: number[]): void => {
    const dispatchFrom = (): boolean => {
      clock.workedMs += calls.shift() ?? 0;
      return calls.length > 0;
    };
    const waiting = { account: { client }, dispatchFrom, awaitTurn: () => dispatcher.add(waiting) };
    dispatcher.serveOnArrival(waiting);
  };
  arrive("earlier", [0]);
  clock.advance(5000);
  if (hasOtherClient) arrive("light", [0]);
  const calls = Array.from({ length: heavyClients }, () => [...durations]);
  for (const [i, own] of calls.entries()) arrive(`heavy ${i}`, own);
  let idleMs = 0;
  while (calls.flat().length > 0 && idleMs < 10_000) {
    if (clock.next.length > 0) clock.next.shift()?.();
    else {
      clock.advance(1);
      idleMs++;
      if (hasOtherClient) arrive("light", [0]);
    }
  }
  expect(calls.flat()).toEqual([]);
  return idleMs;
}

test.each([
  ["rests after each long handler from the second on", true, [20, 20, 30, 20], 100],
  ["does not rest while it is alone", false, [20, 20, 30, 20], 0],
  ["does not rest after single pauses", true, [20, 1, 1, 1, 1, 20, 1, 1, 1, 1, 20, 1], 0],
  ["rests if its long handlers alternate with short ones", true, [20, 1, 20, 1, 20, 1, 20, 1], 80],
  ["rests for a bounded time", true, [20, 900, 1], 200],
])("a client %s", (_title, hasOtherClient, durations, idleMs) => {
  expect(idleMsBeside(hasOtherClient, durations)).toBe(idleMs);
});

test("two clients with long handlers do not fill each other's rests", () => {
  // Each client's first two handlers show that it is slow, and no rest follows the very last one.
  expect(idleMsBeside(true, [20, 20, 20, 20, 20], 2)).toBe(6 * 40);
});

test("a light connection does not wait for 200 busy ones of its own client, even after a pause", () => {
  const clock = new BusyClock();
  const dispatcher = new Dispatcher(clock, () => {});
  const connect = (dispatchFrom: () => boolean) => {
    const waiting = { account: { client: "host" }, dispatchFrom, awaitTurn: () => dispatcher.add(waiting) };
    return waiting;
  };
  const work = (ms: number, hasMore: boolean): boolean => {
    clock.workedMs += ms;
    return hasMore;
  };
  let served = 0;
  // It sends two calls at once, and each takes a whole quantum.
  const light = connect(() => work(served++ === 4 ? 15 : 0.3, served % 2 === 1));
  Object.assign(light, { waitingCalls: 1 });
  dispatcher.serveOnArrival(light);
  clock.next.shift()?.();
  for (let i = 0; i < 200; i++) dispatcher.add(connect(() => work(0.25, true)));
  for (let calls = 2; calls < 100; calls++) {
    dispatcher.serveOnArrival(light);
    for (let turn = 0; turn < 20; turn++) clock.next.shift()?.();
    expect(served).toBe(2 * calls);
  }
});

test("handlers that are long only because the process gets little CPU time cause no rest", () => {
  const clock = new BusyClock();
  Object.assign(clock, { cpuMs: () => clock.workedMs / 20 });
  expect(idleMsBeside(true, Array(20).fill(20), 1, clock)).toBe(0);
});

test("a turn after a long iteration serves more calls", () => {
  const servedAfter = (otherMs: number): number => {
    const clock = new BusyClock();
    let served = 0;
    const dispatchFrom = (): boolean => {
      clock.workedMs += 0.25;
      return ++served > 0;
    };
    new Dispatcher(clock, () => {}).add({ account: { client: "host" }, dispatchFrom, awaitTurn() {} });
    clock.workedMs += otherMs;
    clock.next.shift()?.();
    return served;
  };
  expect([0, 8, 1000].map(servedAfter)).toEqual([2, 10, 22]);
});

/** `arrive` returns whether the calls were handled at once. */
function arrivals() {
  const clock = new BusyClock();
  const dispatcher = new Dispatcher(clock, () => {});
  const arrive = (account: Account, ms: number): boolean => {
    let isServed = false;
    const dispatchFrom = (): boolean => {
      clock.workedMs += ms;
      isServed = true;
      return false;
    };
    const waiting = { account, dispatchFrom, awaitTurn: () => dispatcher.add(waiting) };
    dispatcher.serveOnArrival(waiting);
    return isServed;
  };
  return { arrive, clock, dispatcher };
}

test("a busy client is served on arrival for half a millisecond, and then one turn is scheduled", () => {
  const { arrive, clock } = arrivals();
  const busy = { client: "busy" };
  const steps = [1, 2, 3].map(() => [arrive(busy, 0.25), clock.next.length]);
  expect(steps).toEqual([
    [true, 0],
    [true, 1],
    [false, 1],
  ]);
});

test("light clients are served on arrival for two milliseconds", () => {
  const { arrive } = arrivals();
  expect([..."abcde"].map((client) => arrive({ client }, 0.5))).toEqual([true, true, true, true, false]);
});

test("while a connection waits, a busy client is not served on arrival, but a light one is", () => {
  const { arrive, dispatcher } = arrivals();
  const busy = { client: "busy" };
  arrive(busy, 0.25);
  dispatcher.add({ account: { client: "waiting" }, dispatchFrom: () => false, awaitTurn() {} });
  expect([arrive(busy, 0), arrive({ client: "light" }, 0)]).toEqual([false, true]);
});

test("work outside a handler is charged in advance, and takes turns like calls", async () => {
  const { clock, dispatcher } = arrivals();
  const account = { client: "busy" };
  const done: number[] = [];
  for (const n of [1, 2]) void dispatcher.turnFor(account, 0.5).then(() => done.push(n));
  await turns(1);
  expect(done).toEqual([1]);
  clock.next.shift()?.();
  await turns(1);
  expect([done, clock.next]).toEqual([[1, 2], []]);
});

test.each([
  [3, 3],
  [20, 8],
])(
  "while %i connections wait, a new TLS connection lengthens the next turn to %i quanta",
  (count, quanta) => {
    const { clock, dispatcher } = arrivals();
    const dispatchFrom = (): boolean => ++clock.workedMs > 0;
    for (let i = 0; i < count; i++)
      dispatcher.add({ account: { client: "a" }, dispatchFrom, awaitTurn() {} });
    dispatcher.onConnected();
    clock.next.shift()?.();
    expect(clock.workedMs).toBe(quanta);
  },
);

test("a client with long handlers does not escape its rest by using a new connection for each", () => {
  const { arrive, clock } = arrivals();
  const restsAfterCall = (): boolean => {
    arrive({ client: "light" }, 0);
    arrive({ client: "heavy" }, 5);
    while (clock.next.length > 0) clock.next.shift()?.();
    return clock.pending > 0;
  };
  expect([restsAfterCall(), restsAfterCall()]).toEqual([false, true]);
});

test("the CPU time is read only for a client whose last handler was long", () => {
  const { arrive, clock } = arrivals();
  let reads = 0;
  const cpuMs = (): number => {
    reads++;
    return clock.workedMs;
  };
  Object.assign(clock, { cpuMs });
  const account = { client: "a" };
  const readsFor = (ms: number): number => {
    reads = 0;
    arrive(account, ms);
    while (clock.next.length > 0) clock.next.shift()?.();
    return reads;
  };
  // It is read before such a handler, and again afterwards if that was long too.
  expect([1, 5, 1, 5].map(readsFor)).toEqual([0, 0, 1, 2]);
});
