// Tests the exact limits on connections whose protocol is not known yet, with simulated sockets.
// undecided.test.ts tests their effect on a listener.

import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { BUDGETS } from "../budgets.js";
import { Undecided } from "./undecided.js";

function undecidedSockets() {
  const clock = new ManualClock();
  const undecided = new Undecided(clock);
  const closed: string[] = [];
  const add = (name: string): Socket => {
    const destroy = (): void => {
      closed.push(name);
      socket.emit("close");
    };
    const socket = Object.assign(new EventEmitter(), { destroy }) as unknown as Socket;
    undecided.add(socket);
    return socket;
  };
  return { clock, undecided, closed, add };
}

test("each connection is closed 10 s after its arrival, by one timer that then stops", () => {
  const { clock, closed, add } = undecidedSockets();
  add("first");
  clock.advance(1000);
  add("second");
  clock.advance(8999);
  expect([closed, clock.pending]).toEqual([[], 1]);
  clock.advance(1);
  expect(closed).toEqual(["first"]);
  clock.advance(1000);
  expect([closed, clock.pending]).toEqual([["first", "second"], 0]);
});

test("a stop closes only the connections that are still open and undecided", () => {
  const { undecided, closed, add } = undecidedSockets();
  undecided.settle(add("settled"));
  add("gone").emit("close");
  add("waiting");
  undecided.destroyAll();
  expect(closed).toEqual(["waiting"]);
});

test("an error closes the connection", () => {
  const { closed, add } = undecidedSockets();
  add("reset").emit("error", new Error("ECONNRESET"));
  expect(closed).toEqual(["reset"]);
});

test("each connection beyond the limit closes the oldest", () => {
  const { closed, add } = undecidedSockets();
  for (let i = 0; i < BUDGETS.undecidedConnections + 2; i++) add(`${i}`);
  expect(closed).toEqual(["0", "1"]);
});
