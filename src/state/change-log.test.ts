// Tests the log lines that record changes to members, users and roles, which operators and tools search for.

import { expect, test } from "vitest";
import { Identity, SimpleTokens } from "#auth";
import { SeededRandom, SILENT, utf8, WireWriter } from "#base";
import { defaultConfig } from "#config";
import {
  ConfChange,
  ConfChangeType,
  Entry,
  EntryOutcome,
  type LogOperation,
  Operation,
  ParsedRequest,
  parseRequest,
  wrapRequest,
} from "#proto";
import { TestBackend } from "../mvcc/testing/memory-backend.js";
import { State } from "./index.js";

const lines: (string | object)[][] = [];
const state = new State(new TestBackend(), new SimpleTokens(() => 0, 0), {
  config: defaultConfig(),
  random: new SeededRandom(1),
  logger: { ...SILENT, isEnabled: () => true, info: (text, fields = {}) => void lines.push([text, fields]) },
});

/** @returns the lines about it, without fields that have no value */
function apply(operation: LogOperation, fields: object = {}): unknown[] {
  const request = operation.encode(fields as never);
  const entry = new Entry();
  entry.data = wrapRequest(1, 1, new Identity("", 0).caller, operation.field, request, 0, request.length);
  const parsed = new ParsedRequest();
  parseRequest(entry.data, parsed);
  const outcome = new EntryOutcome(new WireWriter());
  outcome.reset(false, 0);
  state.apply(parsed, entry, 1000, outcome);
  return lines.splice(0);
}

function change(type: ConfChangeType, port: number, more: object = {}): unknown[] {
  const context = { id: 11, peerURLs: [`http://a:${port}`], ...more };
  state.applyChange(new ConfChange(1n, type, 11n, utf8(JSON.stringify(context))));
  return lines.splice(0);
}

test("adding, updating, promoting and removing a member are logged", () => {
  expect(change(ConfChangeType.AddLearnerNode, 1)).toEqual([
    [
      "added member",
      { "added-peer-id": 11n, "added-peer-peer-urls": ["http://a:1"], "added-peer-is-learner": true },
    ],
  ]);
  expect(change(ConfChangeType.AddLearnerNode, 1)).toEqual([]);
  expect(change(ConfChangeType.UpdateNode, 2)).toMatchObject([
    ["updated member", { "updated-remote-peer-urls": ["http://a:2"] }],
  ]);
  expect(change(ConfChangeType.AddNode, 2, { isPromote: true })).toEqual([
    ["promote member", { "promoted-member-id": 11n }],
  ]);
  expect(change(ConfChangeType.RemoveNode, 2)).toMatchObject([
    ["removed member", { "removed-remote-peer-urls": ["http://a:2"] }],
  ]);
});

test("changes to users, roles and permissions are logged", () => {
  expect(apply(Operation.AuthUserAdd, { name: "root", hashedPassword: "aGFzaA==" })).toEqual([
    ["added a user", { "user-name": "root" }],
  ]);
  expect(apply(Operation.AuthUserAdd, { name: "root", hashedPassword: "aGFzaA==" })).toEqual([]);
  expect(apply(Operation.AuthRoleAdd, { name: "r" })).toEqual([["created a role", { "role-name": "r" }]]);
  const perm = { permType: 2, key: utf8("a"), rangeEnd: utf8("b") };
  expect(apply(Operation.AuthRoleGrantPermission, { name: "r", perm })).toEqual([
    ["granted/updated a permission to a user", { "user-name": "r", "permission-name": "READWRITE" }],
  ]);
  expect(apply(Operation.AuthUserGrantRole, { user: "root", role: "root" })).toEqual([
    ["granted a role to a user", { "user-name": "root", "added-role-name": "root" }],
  ]);
  expect(apply(Operation.AuthEnable)).toEqual([["enabled authentication", {}]]);
  expect(apply(Operation.AuthEnable)).toEqual([]);
});
