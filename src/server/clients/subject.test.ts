// Tests how the key of a request is extracted for the usage table and the log.

import { expect, test } from "vitest";
import { SeededRandom, utf8 } from "#base";
import { messageBytes, rpcpb } from "#proto";
import { describeSubject, type SubjectKind, subjectOf } from "./subject.js";

const [key, value] = [utf8("/a/b"), utf8("secret")];
const put = { request: { case: "requestPut", value: { key, value } } } as const;
const compare = { key, result: 1, target: 3, targetUnion: { case: "value", value } } as const;

const REQUESTS: [string, SubjectKind, Uint8Array, string | undefined][] = [
  ["a put", "key", messageBytes(rpcpb.PutRequestSchema, { key, value }), 'key:"/a/b"'],
  ["a put without a key", "key", messageBytes(rpcpb.PutRequestSchema, { value }), undefined],
  [
    "a long key",
    "key",
    messageBytes(rpcpb.PutRequestSchema, { key: utf8("k".repeat(300)), value }),
    `key:"${"k".repeat(127)}"`,
  ],
  [
    "a range",
    "range",
    messageBytes(rpcpb.RangeRequestSchema, { key, rangeEnd: Uint8Array.of(0) }),
    'key:"/a/b" range_end:"\\x00"',
  ],
  [
    "a comparison",
    "txn",
    messageBytes(rpcpb.TxnRequestSchema, { compare: [compare], success: [put] }),
    'key:"/a/b"',
  ],
  ["an operation", "txn", messageBytes(rpcpb.TxnRequestSchema, { failure: [put] }), 'key:"/a/b"'],
  ["an empty transaction", "txn", new Uint8Array(0), undefined],
];

test.each(REQUESTS)("the subject of %s is extracted", (_name, kind, message, expected) => {
  const subject = subjectOf(kind, message);
  expect(subject && describeSubject(subject)).toBe(expected);
});

test("truncated and corrupt requests give a short subject or none", () => {
  const random = new SeededRandom(1);
  for (let i = 0; i < 5000; i++) {
    const [, kind, whole] = REQUESTS[random.below(REQUESTS.length)];
    const message = whole.slice(0, random.below(whole.length + 1));
    message[random.below(message.length + 1)] = random.below(256);
    expect(subjectOf(kind, message)?.length ?? 0).toBeLessThanOrEqual(message.length);
  }
});
