// Tests how messages are classified, and the parts of their notation that no scenario shows.

import { expect, test } from "vitest";
import { Entry, EntryType, MESSAGE_TYPE_NAMES, MessageType, RaftMessage } from "#proto";
import { APPEND_THREAD, dependsOnDisk, describeEntry, describeMessage, isResponse } from "./messages.js";

const namesOf = (accepts: (type: MessageType) => boolean): string[] =>
  Object.values(MessageType)
    .filter(accepts)
    .map((type) => MESSAGE_TYPE_NAMES[type]);

test("acknowledgements, votes and vote requests wait for the disk", () => {
  expect(namesOf(dependsOnDisk)).toEqual(["AppResp", "Vote", "VoteResp", "PreVoteResp"]);
});

test("every response, and the report that a member is unreachable, counts as a response", () => {
  const expected = namesOf((type) => /Resp$|^Unreachable$/.test(MESSAGE_TYPE_NAMES[type]));
  expect(namesOf(isResponse)).toEqual(expected);
});

test("a write of the hard state shows the vote", () => {
  const write = Object.assign(new RaftMessage(MessageType.StorageAppend, APPEND_THREAD, 1n), {
    term: 2,
    vote: 10n,
  });
  expect(describeMessage(write)).toBe("1->append StorageAppend term=2 vote=a");
});

test("a configuration change that cannot be decoded is shown as a question mark", () => {
  expect(describeEntry(new Entry(1, 2, EntryType.ConfChange, Uint8Array.of(0xff)))).toBe("1/2 conf [?]");
});
