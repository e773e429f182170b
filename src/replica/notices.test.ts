import { expect, test } from "vitest";
import { ConfState, Entry, EntryType, MessageType, RaftMessage } from "#proto";
import { Configuration } from "#raft";
import { ManualClock } from "#testing";
import { NOTICE_WAIT_MS, THRIFT_ENTRIES_MAX, THRIFT_ENTRY_BYTES_MAX } from "./limits.js";
import { Notices } from "./notices.js";

const OTHER = 2n;

function message(type: MessageType, fields: Partial<RaftMessage> = {}): RaftMessage {
  return Object.assign(new RaftMessage(type, OTHER), { term: 1 }, fields);
}

const nodeOf = (state: ConfState) => ({ commitIndex: 0, configuration: Configuration.fromConfState(state) });

/** The two messages that the leader sends for the write with this index. */
const messagesOf = (index: number) => [
  message(MessageType.App, { index: index - 1, commit: index - 1, entries: [new Entry()] }),
  message(MessageType.App, { index, commit: index }),
];

/** A leader after 20 writes that were `gapMs` apart. */
function afterWrites(gapMs = 1) {
  const clock = new ManualClock();
  const sent: RaftMessage[] = [];
  const notices = new Notices(
    nodeOf(new ConfState([1n, OTHER])),
    { send: (messages) => sent.push(...messages) },
    clock,
  );
  let index = 0;
  const write = (gap = gapMs) => {
    clock.advance(gap);
    sent.length = 0;
    const [news, notice] = messagesOf(++index);
    notices.send([news]);
    notices.send([notice]);
    return { news, notice };
  };
  for (let i = 0; i < 20; i++) write();
  return { clock, sent, notices, write };
}

test("of writes that follow one another a leader sends the last notice only", () => {
  const { clock, sent, write } = afterWrites();
  const { news, notice } = write();
  clock.advance(NOTICE_WAIT_MS - 1);
  expect(sent).toEqual([news]);
  clock.advance(1);
  expect(sent).toEqual([news, notice]);
  expect(clock.pending).toBe(0);
});

test("a follower does not answer a notice, but a leader that asks again", () => {
  const node = nodeOf(new ConfState([1n, OTHER]));
  const sent: RaftMessage[] = [];
  const notices = new Notices(node, { send: (messages) => sent.push(...messages) }, new ManualClock());
  const isSent = (commitIndex: number, fields: Partial<RaftMessage>): boolean => {
    node.commitIndex = commitIndex;
    notices.send([message(MessageType.AppResp, fields)]);
    return sent.splice(0).length > 0;
  };
  expect(isSent(4, { index: 5 })).toBe(true);
  expect(isSent(5, { index: 5 }), "for the notice").toBe(false);
  expect(isSent(5, { index: 5 }), "asked again").toBe(true);
  expect(isSent(6, { index: 9 }), "for new entries").toBe(true);
  expect(isSent(7, { index: 9, term: 2 }), "to the next leader").toBe(true);
  expect(isSent(8, { index: 9, term: 2, reject: true }), "a rejection").toBe(true);
  expect(isSent(9, { index: 9, term: 2 }), "after a rejection").toBe(true);
});

test("notices of writes with pauses leave at once", () => {
  const { sent, write } = afterWrites(NOTICE_WAIT_MS + 1);
  const { news, notice } = write();
  expect(sent).toEqual([news, notice]);
});

test("a member that has forwarded the write learns of its commit at once, and of the next one's later", () => {
  const { sent, notices, write } = afterWrites();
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
  const { sent, notices, write } = afterWrites();
  const { news, notice } = write();
  notices.send([other]);
  expect(sent).toEqual([news, notice, other]);
});

test("the first append of another term does not wait", () => {
  const { sent, notices } = afterWrites();
  const probe = message(MessageType.App, { term: 2, index: 20 });
  notices.send([probe]);
  expect(sent.at(-1)).toBe(probe);
});

test("a change of the members waits for no notice", () => {
  const { sent, notices, write } = afterWrites();
  const { news, notice } = write();
  notices.release();
  expect(sent).toEqual([news, notice]);
});

test("a client that waits for each notice is seldom delayed", () => {
  const { sent, write } = afterWrites();
  let delayed = 0;
  for (let i = 0; i < 90; i++) {
    const waits = sent.length === 1;
    if (waits) delayed++;
    write(waits ? NOTICE_WAIT_MS + 1 : 1);
  }
  expect(delayed).toBeGreaterThan(0);
  expect(delayed).toBeLessThanOrEqual(12);
});

/** Member 1 leads, and has made 20 writes. Each follower acknowledges an append after its `answerMs`. */
function leading(answerMs: Record<number, number>, state = new ConfState([1n, 2n, 3n])) {
  const clock = new ManualClock();
  const sent: RaftMessage[] = [];
  const send = (messages: readonly RaftMessage[]) => {
    sent.push(...messages);
    for (const { to, index, entries } of messages)
      if (entries.length > 0)
        clock.setTimer(answerMs[Number(to)], () => notices.onAcknowledged(to, index + entries.length));
  };
  const notices = new Notices(nodeOf(state), { send }, clock);
  const followers = Object.keys(answerMs).map(BigInt);
  const append = (fields: Partial<RaftMessage>) =>
    notices.send(followers.map((to) => message(MessageType.App, { to, ...fields })));
  let last = 0;
  /** @returns the indexes that left with the write, by follower */
  const write = ({ from = 1n, bytes = 1, commit = last, takesMs = 1 } = {}) => {
    const entries = [new Entry(1, last + 1, EntryType.Normal, new Uint8Array(bytes))];
    notices.onProposed(from, last + 1);
    sent.length = 0;
    append({ index: last, logTerm: last, commit, entries });
    const left = indexesIn(sent);
    clock.advance(takesMs);
    last++;
    append({ index: last, logTerm: last, commit: last });
    return left;
  };
  for (let i = 0; i < 20; i++) write();
  // All followers have everything.
  write({ bytes: THRIFT_ENTRY_BYTES_MAX + 1 });
  return { clock, sent, notices, write };
}

const indexesIn = (messages: readonly RaftMessage[]) =>
  Object.fromEntries(messages.map(({ to, entries }) => [to, entries.map(({ index }) => index)]));
const EVEN = { 2: 0.4, 3: 0.5 };

test("a write goes to the follower that has forwarded it, and to the other one with its next own", () => {
  const { sent, write } = leading(EVEN);
  expect(write({ from: 3n })).toEqual({ 3: [22] });
  expect(write()).toEqual({ 3: [23] });
  expect(write({ from: 2n })).toEqual({ 2: [22, 23, 24] });
  expect(sent[0]).toMatchObject({ index: 21, logTerm: 21, commit: 23 });
});

test("a follower that was spared gets entries and commit index when the writes end", () => {
  const { clock, sent, write } = leading(EVEN);
  write({ from: 2n });
  write({ from: 2n });
  sent.length = 0;
  clock.advance(NOTICE_WAIT_MS - 2);
  expect(indexesIn(sent)).toEqual({ 3: [22, 23] });
  expect(sent[0].commit).toBe(23);
});

test("of five voters two followers get a write at once, and a learner is none of them", () => {
  const { write } = leading({ ...EVEN, 4: 0.5, 5: 0.5, 6: 0.1 }, new ConfState([1n, 2n, 3n, 4n, 5n], [6n]));
  expect(write({ from: 5n })).toEqual({ 2: [22], 5: [22], 6: [22] });
});

test("the quicker follower gets every write, also one that the slower has forwarded", () => {
  const { write } = leading({ 2: 0.9, 3: 0.3 });
  expect(write()).toEqual({ 3: [22] });
  expect(write({ from: 2n })).toEqual({ 2: [22, 23], 3: [23] });
});

test("a follower that has stopped holds up one write", () => {
  const answerMs = { ...EVEN };
  const { sent, write } = leading(answerMs);
  answerMs[2] = 1e9;
  expect(write({ takesMs: NOTICE_WAIT_MS + 1 })).toEqual({ 2: [22] });
  expect(sent.find(({ to }) => to === 3n)?.entries.length).toBe(1);
  for (let index = 23; index < 60; index++) expect(write()[3]).toEqual([index]);
});

test.each([
  ["a write that overlaps the one before", { commit: 21 }],
  ["a long entry", { bytes: THRIFT_ENTRY_BYTES_MAX + 1 }],
])("%s goes to all, with what has waited", (_, options) => {
  const { write } = leading(EVEN);
  expect(write()).toEqual({ 2: [22] });
  expect(write(options)).toEqual({ 2: [23], 3: [22, 23] });
});

test("no follower is spared while the voters change", () => {
  const { write } = leading(EVEN, new ConfState([1n, 2n, 3n], [], [1n, 3n]));
  expect(write()).toEqual({ 2: [22], 3: [22] });
});

test("only so many entries wait", () => {
  const { write } = leading({ 2: 0.01, 3: 0.01 });
  const left = Array.from(
    { length: THRIFT_ENTRIES_MAX },
    () => write({ from: 2n, takesMs: 0.02 })[3]?.length,
  );
  expect(left).toEqual([...Array(THRIFT_ENTRIES_MAX - 1), THRIFT_ENTRIES_MAX]);
});

test("entries that wait leave ahead of a message that does not go on from them", () => {
  for (const other of [
    message(MessageType.ReadIndexResp, { to: 3n }),
    message(MessageType.App, { to: 3n, index: 7, entries: [new Entry(1, 8)] }),
    message(MessageType.App, { to: 3n, index: 22, term: 2 }),
  ]) {
    const { sent, notices, write } = leading(EVEN);
    write();
    sent.length = 0;
    notices.send([other]);
    expect(sent).toEqual([expect.objectContaining({ index: 21, entries: [expect.anything()] }), other]);
  }
});

test("a follower whose clients read after each write is seldom spared", () => {
  const { notices, write } = leading(EVEN);
  let spared = 0;
  for (let i = 0; i < 90; i++) {
    if (write({ from: 2n })[3] === undefined) spared++;
    notices.send([message(MessageType.ReadIndexResp, { to: 3n })]);
  }
  expect(spared).toBeGreaterThan(0);
  expect(spared).toBeLessThanOrEqual(14);
});
