import { expect, test } from "vitest";
import { setNext, yieldToConnections } from "./next-iteration.js";

test("callbacks run once each and in order, even if every iteration brings a connection", async () => {
  const ran: number[] = [];
  for (let i = 0; ran.length < 1000; i++) {
    setNext(() => ran.push(2 * i));
    yieldToConnections();
    setNext(() => ran.push(2 * i + 1));
    await new Promise(setImmediate);
  }
  expect(ran).toEqual([...ran.keys()]);
});
