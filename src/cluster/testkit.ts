// A test helper that decodes the v2 store in a Raft snapshot, as etcd members up to 3.6 do.

import { utf8Text } from "#base";
import type { MemberId } from "#proto";
import { byId, isObject, type Member, parseMember, parseObject } from "./member.js";
import type { MembershipState } from "./membership.js";

/** Returns the membership in a Raft snapshot's data, or undefined if the data is not a v2 store. */
export function decodeV2Store(data: Uint8Array): MembershipState | undefined {
  const store = parseObject(utf8Text(data));
  const root = store?.["Root"];
  if (!isObject(root)) return undefined;
  const zero = childrenOf(childrenOf(root)["0"]);
  const members: Member[] = [];
  for (const [hex, node] of Object.entries(childrenOf(zero["members"]))) {
    const member = decodeMember(hex, childrenOf(node));
    if (member === undefined) return undefined;
    members.push(member);
  }
  const removed = Object.keys(childrenOf(zero["removed_members"])).map((hex) => parseHexId(hex));
  if (removed.some((id) => id === undefined)) return undefined;
  return {
    members: members.sort(byId),
    removed: removed.filter((id) => id !== undefined).sort((a, b) => (a < b ? -1 : 1)),
    version: textIn(zero["version"]),
  };
}

function decodeMember(hex: string, children: Readonly<Record<string, unknown>>): Member | undefined {
  const id = parseHexId(hex);
  const raft = parseMember(textIn(children["raftAttributes"]));
  if (id === undefined || raft === undefined) return undefined;
  const published = parseMember(textIn(children["attributes"]));
  return {
    id,
    name: published?.name ?? "",
    peerUrls: raft.peerUrls,
    clientUrls: published?.clientUrls ?? [],
    isLearner: raft.isLearner,
  };
}

function parseHexId(hex: string): MemberId | undefined {
  return /^[0-9a-f]{1,16}$/i.test(hex) ? BigInt(`0x${hex}`) : undefined;
}

function childrenOf(node: unknown): Readonly<Record<string, unknown>> {
  const children = isObject(node) ? node["Children"] : undefined;
  return isObject(children) ? children : {};
}

function textIn(node: unknown): string {
  const value = isObject(node) ? node["Value"] : undefined;
  return typeof value === "string" ? value : "";
}
