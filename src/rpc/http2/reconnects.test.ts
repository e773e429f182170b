// Tests that the dispatcher keeps up with the calls of clients that all connect at once.

import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { Dispatcher } from "./dispatcher.js";

test("the calls of new connections do not pile up behind further handshakes", () => {
  let nowMs = 0;
  const turns: (() => void)[] = [];
  const clock = { now: () => nowMs, setNext: (turn: () => void) => void turns.push(turn) };
  const dispatcher = new Dispatcher(Object.assign(new ManualClock(), clock), () => {});
  let served = 0;
  const dispatchFrom = (): boolean => {
    nowMs += 1;
    served++;
    return false;
  };
  for (let connected = 1; connected <= 600; connected++) {
    const waiting = {
      account: { client: "balancer" },
      dispatchFrom,
      awaitTurn: () => dispatcher.add(waiting),
    };
    dispatcher.onConnected();
    waiting.awaitTurn();
    // Scheduled work pauses for a few connections at a time.
    if (connected % 3 === 0) turns.shift()?.();
    expect(connected - served).toBeLessThan(10);
  }
});
