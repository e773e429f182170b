// Validates Raft configuration changes and computes their effect on the member list. A raftpb.ConfChange has
// a node ID and a type. Its context is the member as JSON, with "isPromote" added when a learner becomes a
// voter.
//
// A change can become invalid between being proposed and being committed, so every member validates it,
// identically, when it is applied. An invalid change has no effect, and is passed to Raft with node ID 0.

import { panic, utf8, utf8Text } from "#base";
import {
  type ConfChange,
  ConfChangeType,
  ErrMemberExist,
  ErrMemberNotFound,
  ErrMemberNotLearner,
  ErrPeerURLExist,
  ErrTooManyLearners,
  type MemberId,
  type Outcome,
  type RpcError,
} from "#proto";
import { type Member, memberJson, parseMember, parseObject } from "./member.js";

/** Encodes the context of a change that adds, promotes or updates a member. */
export function changeContext(member: Member, isPromote: boolean): Uint8Array {
  const json = memberJson(member);
  return utf8(isPromote ? `${json.slice(0, -1)},"isPromote":true}` : json);
}

/** Encodes the context of one of the changes with which a new cluster's log begins. */
export function bootstrapContext(member: Member): Uint8Array {
  return utf8(memberJson(member));
}

function fail(error: RpcError): Outcome<never> {
  return { ok: false, error };
}

/**
 * Validates a committed change against the current members. A malformed context causes a panic, because a
 * member wrote it and the other members may have understood it.
 * @returns an error, or the member after the change, which is undefined if it is removed
 */
export function judge(
  change: ConfChange,
  members: ReadonlyMap<MemberId, Member>,
  removed: ReadonlySet<MemberId>,
  maxLearners: number,
): Outcome<Member | undefined> {
  const id = change.nodeId;
  if (removed.has(id)) return fail(ErrMemberNotFound);
  const known = members.get(id);
  switch (change.type) {
    case ConfChangeType.AddNode:
    case ConfChangeType.AddLearnerNode:
      return judgeAdd(change, known, members, maxLearners);
    case ConfChangeType.RemoveNode:
      return known === undefined ? fail(ErrMemberNotFound) : { ok: true, value: undefined };
    case ConfChangeType.UpdateNode: {
      if (known === undefined) return fail(ErrMemberNotFound);
      const { peerUrls } = contextOf(change);
      if (urlsTaken(peerUrls, members, id)) return fail(ErrPeerURLExist);
      // Change only the URLs, so that a learner stays a learner.
      return { ok: true, value: { ...known, peerUrls } };
    }
    default:
      return panic("unknown kind of configuration change", { type: change.type });
  }
}

function judgeAdd(
  change: ConfChange,
  known: Member | undefined,
  members: ReadonlyMap<MemberId, Member>,
  maxLearners: number,
): Outcome<Member> {
  const member = contextOf(change);
  if (member.id !== change.nodeId) {
    panic("configuration change and its context name different members", {
      node: change.nodeId,
      context: member.id,
    });
  }
  if (parseObject(utf8Text(change.context))?.["isPromote"] === true) {
    if (known === undefined) return fail(ErrMemberNotFound);
    if (!known.isLearner) return fail(ErrMemberNotLearner);
    return { ok: true, value: { ...known, isLearner: false } };
  }
  if (known !== undefined) return fail(ErrMemberExist);
  if (urlsTaken(member.peerUrls, members, undefined)) return fail(ErrPeerURLExist);
  const isLearner = change.type === ConfChangeType.AddLearnerNode;
  const learners = [...members.values()].filter((other) => other.isLearner);
  if (isLearner && learners.length + 1 > maxLearners) return fail(ErrTooManyLearners);
  return { ok: true, value: { ...member, isLearner } };
}

function contextOf(change: ConfChange): Member {
  const text = utf8Text(change.context);
  return parseMember(text) ?? panic("configuration change has a malformed context", { text });
}

function urlsTaken(
  urls: readonly string[],
  members: ReadonlyMap<MemberId, Member>,
  except: MemberId | undefined,
): boolean {
  const others = [...members.values()].filter(({ id }) => id !== except);
  return others.some(({ peerUrls }) => peerUrls.some((url) => urls.includes(url)));
}
