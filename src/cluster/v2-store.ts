// Encodes and decodes the membership in the JSON format of etcd's v2 store. The v2 API is long gone, but the data of a
// Raft snapshot still has this format, and members up to 3.6 read the membership from it when they receive a
// snapshot or start from one. Only this tree is written:
//
//   /0/members/<hex id>/raftAttributes   {"peerURLs":[…],"isLearner":true}
//   /0/members/<hex id>/attributes       {"name":…,"clientURLs":[…]}, absent until the member publishes
//   /0/removed_members/<hex id>          empty
//   /0/version                           X.Y.0, absent while undecided
//   /1                                   empty; it used to hold the v2 keys
//
// The other fields (indexes, and an event history with 1000 empty slots) only need to be present and well
// formed.

import { utf8, utf8Text } from "#base";
import type { Snapshot } from "#proto";
import {
  attributesJson,
  goJson,
  hexId,
  isStarted,
  type Member,
  parseMember,
  parseObject,
  raftAttributesJson,
} from "./member.js";
import type { MemberList, MembershipState } from "./membership.js";

const HISTORY_PLACES = 1000;

export interface V2Node {
  readonly Path: string;
  readonly CreatedIndex: number;
  readonly ModifiedIndex: number;
  readonly ExpireTime: string;
  readonly Value: string;
  /** Null for a key, and an object for a directory. */
  readonly Children: Readonly<Record<string, V2Node>> | null;
}

function nodeOf(path: string, index: number, value: string, children: V2Node["Children"]): V2Node {
  return {
    Path: path,
    CreatedIndex: index,
    ModifiedIndex: index,
    ExpireTime: "0001-01-01T00:00:00Z",
    Value: value,
    Children: children,
  };
}

/** Returns the data of a Raft snapshot with the given membership. */
export function encodeV2Store(state: MembershipState): Uint8Array {
  /** Nodes are numbered as if they had been created one after another. */
  let index = 0;
  const leaf = (path: string, value: string): V2Node => nodeOf(path, ++index, value, null);
  const directory = (path: string, children: Record<string, V2Node>): V2Node =>
    nodeOf(path, Math.max(1, index), "", children);
  const memberNode = (member: Member): V2Node => {
    const path = `/0/members/${hexId(member.id)}`;
    const raftAttributes = leaf(`${path}/raftAttributes`, raftAttributesJson(member));
    if (!isStarted(member)) return directory(path, { raftAttributes });
    const attributes = leaf(`${path}/attributes`, attributesJson(member));
    return directory(path, { attributes, raftAttributes });
  };
  const members = state.members.map((member) => [hexId(member.id), memberNode(member)]);
  const zero: Record<string, V2Node> = { members: directory("/0/members", Object.fromEntries(members)) };
  if (state.removed.length > 0) {
    const removed = state.removed.map(hexId).map((id) => [id, leaf(`/0/removed_members/${id}`, "")]);
    zero["removed_members"] = directory("/0/removed_members", Object.fromEntries(removed));
  }
  if (state.version !== "") zero["version"] = leaf("/0/version", state.version);
  const queue = {
    Events: new Array(HISTORY_PLACES).fill(null),
    Size: 0,
    Front: 0,
    Back: 0,
    Capacity: HISTORY_PLACES,
  };
  const store = {
    Root: nodeOf("/", 0, "", { "0": nodeOf("/0", 0, "", zero), "1": nodeOf("/1", 0, "", {}) }),
    WatcherHub: { EventHistory: { Queue: queue, StartIndex: 0, LastIndex: 0 } },
    CurrentIndex: index,
    Stats: {},
    CurrentVersion: 2,
  };
  return utf8(goJson(store));
}

/** Returns the members in the data of a Raft snapshot, or undefined unless they are those of its configuration. */
export function membersOfSnapshot({ data, confState }: Snapshot): MemberList | undefined {
  const root = parseObject(utf8Text(data))?.["Root"] as V2Node | undefined;
  const childrenOf = (name: string): [string, V2Node][] =>
    Object.entries(root?.Children?.["0"]?.Children?.[name]?.Children ?? {});
  const members = childrenOf("members").flatMap(([id, { Children }]) => {
    const fieldsOf = (name: string) => parseObject(Children?.[name]?.Value ?? "");
    const member = parseMember(JSON.stringify({ ...fieldsOf("raftAttributes"), ...fieldsOf("attributes") }));
    return member === undefined ? [] : [{ ...member, id: BigInt(`0x${id}`) }];
  });
  const ids = [...confState.voters, ...confState.learners];
  if (ids.length === 0 || ids.length !== members.length) return undefined;
  if (!members.every(({ id }) => ids.includes(id))) return undefined;
  return { members, removed: childrenOf("removed_members").map(([id]) => BigInt(`0x${id}`)) };
}
