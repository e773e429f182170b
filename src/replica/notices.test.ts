import { expect, test } from "vitest";
import { Entry, MessageType, RaftMessage } from "#proto";
import { ManualClock } from "#testing";
import { NOTICE_WAIT_MS } from "./limits.js";
import { Notices } from "./notices.js";

const OTHER = 2n;

function message(type: MessageType, fields: Partial<RaftMessage> = {}): RaftMessage {
  return Object.assign(new RaftMessage(type, OTHER), { term: 1 }, fields);
}

/** The two messages of the write with this index, as the leader and as a follower sends them. */
const ROLES = {
  leader: (index: number) => [
    message(MessageType.App, { index: index - 1, commit: index - 1, entries: [new Entry()] }),
    message(MessageType.App, { index, commit: index }),
  ],
  follower: (index: number) => [
    message(MessageType.AppResp, { index }),
    message(MessageType.AppResp, { index }),
  ],
};

/** A member after 20 writes that were `gapMs` apart. */
function afterWrites(role: keyof typeof ROLES, gapMs = 1) {
  const clock = new ManualClock();
  const sent: RaftMessage[] = [];
  const notices = new Notices({ send: (messages) => sent.push(...messages) }, clock);
  let index = 0;
  const write = (gap = gapMs) => {
    clock.advance(gap);
    sent.length = 0;
    const [news, notice] = ROLES[role](++index);
    notices.send([news]);
    notices.send([notice]);
    return { news, notice };
  };
  for (let i = 0; i < 20; i++) write();
  return { clock, sent, notices, write };
}

test.each(["leader", "follower"] as const)(
  "of writes that follow one another a %s sends the last notice only",
  (role) => {
    const { clock, sent, write } = afterWrites(role);
    const { news, notice } = write();
    clock.advance(NOTICE_WAIT_MS - 1);
    expect(sent).toEqual([news]);
    clock.advance(1);
    expect(sent).toEqual([news, notice]);
    expect(clock.pending).toBe(0);
  },
);

test("notices of writes with pauses leave at once", () => {
  const { sent, write } = afterWrites("leader", NOTICE_WAIT_MS + 1);
  const { news, notice } = write();
  expect(sent).toEqual([news, notice]);
});

test("a member that has forwarded the write learns of its commit at once, and of the next one's later", () => {
  const { sent, notices, write } = afterWrites("leader");
  notices.onProposed(OTHER, 21);
  const { news, notice } = write();
  expect(sent).toEqual([news, notice]);
  const next = write();
  expect(sent).toEqual([next.news]);
});

test.each([
  ["the answer to a read", message(MessageType.ReadIndexResp)],
  ["a rejection", message(MessageType.AppResp, { index: 21, reject: true })],
])("%s takes the notice along", (_, other) => {
  const { sent, notices, write } = afterWrites("leader");
  const { news, notice } = write();
  notices.send([other]);
  expect(sent).toEqual([news, notice, other]);
});

test("the first append of another term does not wait", () => {
  const { sent, notices } = afterWrites("leader");
  const probe = message(MessageType.App, { term: 2, index: 20 });
  notices.send([probe]);
  expect(sent.at(-1)).toBe(probe);
});

test("a change of the members waits for no notice", () => {
  const { sent, notices, write } = afterWrites("leader");
  const { news, notice } = write();
  notices.release();
  expect(sent).toEqual([news, notice]);
});

test("a client that waits for each notice is seldom delayed", () => {
  const { sent, write } = afterWrites("leader");
  let delayed = 0;
  for (let i = 0; i < 90; i++) {
    const waits = sent.length === 1;
    if (waits) delayed++;
    write(waits ? NOTICE_WAIT_MS + 1 : 1);
  }
  expect(delayed).toBeGreaterThan(0);
  expect(delayed).toBeLessThanOrEqual(12);
});
