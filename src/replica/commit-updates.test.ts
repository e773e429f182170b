import { expect, test } from "vitest";
import { Entry, MessageType, RaftMessage } from "#proto";
import { ManualClock } from "#testing";
import { CommitUpdates } from "./commit-updates.js";
import { COMMIT_UPDATE_DELAY_MS } from "./limits.js";

const OTHER = 2n;

function message(type: MessageType, fields: Partial<RaftMessage> = {}): RaftMessage {
  return Object.assign(new RaftMessage(type, OTHER), { term: 1 }, fields);
}

/** The two messages that the leader sends for the write with this index. */
const messagesOf = (index: number) => [
  message(MessageType.App, { index: index - 1, commit: index - 1, entries: [new Entry()] }),
  message(MessageType.App, { index, commit: index }),
];

/** A leader after 20 writes that were `gapMs` apart. */
function afterWrites(gapMs = 1) {
  const clock = new ManualClock();
  const sent: RaftMessage[] = [];
  const updates = new CommitUpdates({ send: (messages) => sent.push(...messages) }, clock);
  let index = 0;
  const write = (gap = gapMs) => {
    clock.advance(gap);
    sent.length = 0;
    const [append, update] = messagesOf(++index);
    updates.send([append]);
    updates.send([update]);
    return { append, update };
  };
  for (let i = 0; i < 20; i++) write();
  return { clock, sent, updates, write };
}

test("a leader sends only the last commit update of back-to-back writes", () => {
  const { clock, sent, write } = afterWrites();
  const { append, update } = write();
  clock.advance(COMMIT_UPDATE_DELAY_MS - 1);
  expect(sent).toEqual([append]);
  clock.advance(1);
  expect(sent).toEqual([append, update]);
  expect(clock.pending).toBe(0);
});

test("a follower does not acknowledge a commit update, but responds to a leader that asks again", () => {
  const sent: RaftMessage[] = [];
  const updates = new CommitUpdates({ send: (messages) => sent.push(...messages) }, new ManualClock());
  const isSent = (commitIndex: number, fields: Partial<RaftMessage>): boolean => {
    updates.onReceived(message(MessageType.App, { commit: commitIndex }));
    updates.send([message(MessageType.AppResp, fields)]);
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

test("the commit updates of infrequent writes are sent at once", () => {
  const { sent, write } = afterWrites(COMMIT_UPDATE_DELAY_MS + 1);
  const { append, update } = write();
  expect(sent).toEqual([append, update]);
});

test("a member that has forwarded the write learns of its commit at once, and of the next one's later", () => {
  const { sent, updates, write } = afterWrites();
  updates.onForwarded(OTHER, 21);
  const { append, update } = write();
  expect(sent).toEqual([append, update]);
  const next = write();
  expect(sent).toEqual([next.append]);
});

test.each([
  ["the response to a ReadIndex", message(MessageType.ReadIndexResp)],
  ["a rejection", message(MessageType.AppResp, { index: 21, reject: true })],
])("%s releases the held update", (_, other) => {
  const { sent, updates, write } = afterWrites();
  const { append, update } = write();
  updates.send([other]);
  expect(sent).toEqual([append, update, other]);
});

test("the first append of another term does not wait", () => {
  const { sent, updates } = afterWrites();
  const probe = message(MessageType.App, { term: 2, index: 20 });
  updates.send([probe]);
  expect(sent.at(-1)).toBe(probe);
});

test("a membership change releases the held update", () => {
  const { sent, updates, write } = afterWrites();
  const { append, update } = write();
  updates.reset();
  expect(sent).toEqual([append, update]);
});

test("a client that waits for each update is seldom delayed", () => {
  const { sent, write } = afterWrites();
  let delayed = 0;
  for (let i = 0; i < 90; i++) {
    const waits = sent.length === 1;
    if (waits) delayed++;
    write(waits ? COMMIT_UPDATE_DELAY_MS + 1 : 1);
  }
  expect(delayed).toBeGreaterThan(0);
  expect(delayed).toBeLessThanOrEqual(12);
});

test("an announcement is held until a read needs it, and dropped once it is committed", () => {
  const { sent, updates, write } = afterWrites();
  const announcement = (index: number) => message(MessageType.Heartbeat, { index });
  const response = (index: number) => message(MessageType.ReadIndexResp, { index });
  updates.send([announcement(21)]);
  const first = write();
  updates.send([response(21)]);
  expect(sent.splice(0)).toEqual([first.append, first.update, response(21)]);
  const [append, update] = messagesOf(22);
  updates.send([append, announcement(22)]);
  expect(sent.splice(0)).toEqual([append]);
  updates.send([response(22), update]);
  expect(sent).toEqual([announcement(22), response(22), update]);
});

test.each([true, false])(
  "a forwarded write needs a commit update unless the follower has it on disk: %s",
  (has) => {
    const { sent, updates } = afterWrites();
    const [append, update] = messagesOf(21);
    const announcement = message(MessageType.Heartbeat, { index: 21 });
    sent.length = 0;
    updates.onForwarded(OTHER, 21);
    updates.send([append, announcement]);
    updates.onReceived(message(MessageType.AppResp, { from: OTHER, index: has ? 21 : 20 }));
    updates.send([update]);
    expect(sent).toEqual(has ? [append, announcement] : [append, announcement, update]);
  },
);

test("an announcement is not held for one follower while the other one gets it", () => {
  const { sent, updates } = afterWrites();
  sent.length = 0;
  const both = [OTHER, 3n].map((to) => message(MessageType.Heartbeat, { to, index: 21 }));
  updates.send(both);
  expect(sent).toEqual(expect.arrayContaining(both));
});
