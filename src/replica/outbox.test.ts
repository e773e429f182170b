import { expect, test } from "vitest";
import { MessageType, RaftMessage } from "#proto";
import { Outbox } from "./outbox.js";

const OTHER = 2n;

function message(type: MessageType, fields: Partial<RaftMessage> = {}): RaftMessage {
  return Object.assign(new RaftMessage(type, OTHER), { term: 1 }, fields);
}

test("a follower does not acknowledge a commit update, but responds to a leader that asks again", () => {
  const sent: RaftMessage[] = [];
  const outbox = new Outbox({ send: (messages) => sent.push(...messages) });
  const isSent = (commitIndex: number, fields: Partial<RaftMessage>): boolean => {
    outbox.onReceived(message(MessageType.App, { commit: commitIndex }));
    outbox.add(message(MessageType.AppResp, fields));
    outbox.flush();
    return sent.splice(0).length > 0;
  };
  expect(isSent(4, { index: 5 })).toBe(true);
  expect(isSent(5, { index: 5 }), "for the update").toBe(false);
  expect(isSent(5, { index: 5 }), "asked again").toBe(true);
  expect(isSent(6, { index: 9 }), "for new entries").toBe(true);
  expect(isSent(7, { index: 9, term: 2 }), "to the next leader").toBe(true);
  expect(isSent(8, { index: 9, term: 2, reject: true }), "a rejection").toBe(true);
  expect(isSent(9, { index: 9, term: 2 }), "after a rejection").toBe(true);
});

test("the member that has last forwarded a write is served first", () => {
  const firsts: unknown[] = [];
  const outbox = new Outbox({ send: (_, first) => firsts.push(first) });
  outbox.onReceived(message(MessageType.Prop, { from: 4n }));
  outbox.onReceived(message(MessageType.AppResp, { from: 3n }));
  outbox.add(message(MessageType.App));
  outbox.flush();
  expect(firsts).toEqual([4n]);
});

test("only acknowledgements are left out, and nothing is sent while no message waits", () => {
  const batches: number[] = [];
  const outbox = new Outbox({ send: (messages) => batches.push(messages.length) });
  outbox.flush();
  for (const commit of [1, 2]) {
    outbox.onReceived(message(MessageType.App, { commit }));
    outbox.add(message(MessageType.HeartbeatResp));
  }
  outbox.flush();
  outbox.flush();
  expect(batches).toEqual([2]);
});
