// Tests which messages of streaming calls are delivered as they are parsed, and which wait for a turn.

import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { BUDGETS } from "../budgets.js";
import { type InboxCall, StreamInbox } from "./stream-inbox.js";

/** Returns an inbox whose turns the test gives, with one call that records what it gets. */
function inboxWithCall() {
  const group = { clock: new ManualClock(), dispatcher: {} as never };
  const inbox = new StreamInbox({ account: { client: "a" }, group, stopped: false, touch: () => {} });
  const seen: (number | string)[] = [];
  const call: InboxCall = {
    waitingMessages: 0,
    dispatchOpen: () => void seen.push("open"),
    handleMessage: ([byte], isCompressed) => void seen.push(isCompressed ? `compressed ${byte}` : byte),
    onCaughtUp: () => void seen.push("caught up"),
  };
  return { inbox, call, seen, giveTurn: () => inbox.dispatchFrom(group.clock.now()) };
}

test("the first messages of every chunk are delivered at once, and the others wait for a turn", () => {
  const { inbox, call, seen, giveTurn } = inboxWithCall();
  const prompt = Array.from({ length: BUDGETS.promptMessages }, (_, i) => i);
  for (let chunk = 0; chunk < 2; chunk++) {
    for (const byte of [...prompt, 100, 101]) inbox.receive(call, Uint8Array.of(byte), false);
    inbox.onChunkEnd();
    expect(seen.splice(0)).toEqual(prompt);
    expect(giveTurn()).toBe(false);
    expect(seen.splice(0)).toEqual([100, 101, "caught up"]);
  }
});

test("a message waits behind the opening of its stream, and outlasts the chunk that held it", () => {
  const { inbox, call, seen, giveTurn } = inboxWithCall();
  const chunk = Uint8Array.of(1);
  inbox.open(call);
  inbox.receive(call, chunk, false);
  chunk.fill(0);
  expect(seen).toEqual([]);
  giveTurn();
  expect(seen).toEqual(["open", 1, "caught up"]);
});

test("a compressed message waits for a turn, and the next message does not overtake it", () => {
  const { inbox, call, seen, giveTurn } = inboxWithCall();
  inbox.receive(call, Uint8Array.of(1), true);
  inbox.receive(call, Uint8Array.of(2), false);
  expect(seen).toEqual([]);
  giveTurn();
  expect(seen).toEqual(["compressed 1", 2, "caught up"]);
});

test("the inbox waits for one turn at a time as a client of its own, and uses one quantum of each", () => {
  const clock = new ManualClock();
  const turns: unknown[] = [];
  const dispatcher = { add: ({ account }: StreamInbox) => void turns.push(account) } as never;
  const owner = { account: { client: "a" }, group: { clock, dispatcher }, stopped: false, touch: () => {} };
  const inbox = new StreamInbox(owner);
  const dispatchOpen = (): void => clock.advance(BUDGETS.dispatchQuantumMs / 2);
  for (let i = 0; i < 3; i++) inbox.open({ ...inboxWithCall().call, dispatchOpen });
  inbox.awaitTurn();
  inbox.awaitTurn();
  expect([turns, turns[0] === inbox.account]).toEqual([[{ client: "streams of a" }], true]);
  expect([inbox.dispatchFrom(clock.now()), inbox.length]).toEqual([true, 1]);
  owner.account = { client: "b" };
  expect(inbox.account).toEqual({ client: "streams of b" });
});
