import { expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { Entry, EntryType, MessageType, Operation, RaftMessage, wrapRequest } from "#proto";
import type { Links } from "#replica";
import { publishInV2 } from "#state";
import { translatingLinks } from "./translating-links.js";

function entryOf(index: number, field: number, body: Uint8Array): Entry {
  return new Entry(
    2,
    index,
    EntryType.Normal,
    wrapRequest(0x4abc, 77, EMPTY_BYTES, field, body, 0, body.length),
  );
}

const WRAPPED = entryOf(6, 2, publishInV2(9n, "m9", ["http://m9"]));
const PUT = entryOf(7, Operation.Put.field, EMPTY_BYTES);

function send(message: RaftMessage, mayBeBefore35: boolean): RaftMessage {
  const sent: RaftMessage[] = [];
  const links = { send: (messages: readonly RaftMessage[]): void => void sent.push(...messages) } as Links;
  translatingLinks(links, { mayBeBefore35 }).send([message]);
  return sent[0];
}

function append(entries: Entry[]): RaftMessage {
  return Object.assign(new RaftMessage(MessageType.App, 2n, 1n), { term: 3, index: 5, commit: 7, entries });
}

test("a wrapped v2 request is sent as the v3 request with its id, and the log is left alone", () => {
  const operation = Operation.ClusterMemberAttrSet;
  const body = operation.encode({
    memberID: 9n,
    memberAttributes: { name: "m9", clientUrls: ["http://m9"] },
  });
  const message = append([WRAPPED, PUT]);
  expect(send(message, false)).toEqual(append([entryOf(6, operation.field, body), PUT]));
  expect(message.entries[0]).toBe(WRAPPED);
});

test("members of etcd 3.4 get the wrapped request unchanged", () => {
  const message = append([WRAPPED]);
  expect(send(message, true)).toBe(message);
});
