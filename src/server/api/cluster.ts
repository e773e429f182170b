// The etcdserverpb.Cluster service: lists the members, and adds, removes, updates and promotes them. This
// file decodes requests and encodes responses; ../reconfigure.ts checks and proposes the changes.

import type { Member, Membership } from "#cluster";
import { asksForStandby, messageBytes, type Outcome, rpcpb } from "#proto";
import { auditOf } from "../audit/audited-call.js";
import type { Leader } from "../leader.js";
import type { Reconfigure } from "../reconfigure.js";
import { decodeMessage, replyAfter, type UnaryCall } from "./call.js";
import { metadataOf } from "./client-metadata.js";
import { NO_REVISION, type Responder } from "./responder.js";

export class ClusterService {
  constructor(
    private readonly members: Membership,
    readonly reconfigure: Reconfigure,
    private readonly leader: Leader,
    private readonly responder: Responder,
  ) {}

  memberList(call: UnaryCall, message: Uint8Array): void {
    const { linearizable } = decodeMessage(rpcpb.MemberListRequestSchema, message);
    if (linearizable) this.responder.read(call, undefined, this.serveMemberList);
    else this.serveMemberList(call);
  }

  memberAdd(call: UnaryCall, message: Uint8Array): void {
    const request = decodeMessage(rpcpb.MemberAddRequestSchema, message);
    const adding = asksForStandby(request)
      ? this.reconfigure.addStandby(request.peerURLs)
      : this.reconfigure.add(request.peerURLs, request.isLearner);
    replyAfter(call, adding, (added) => {
      auditOf(call)?.onCreating("target_member", added.id);
      const fields = { member: memberFields(added), members: this.members.list().map(memberFields) };
      this.responder.respond(call, messageBytes(rpcpb.MemberAddResponseSchema, fields), NO_REVISION);
    });
  }

  memberRemove(call: UnaryCall, message: Uint8Array): void {
    const { ID } = decodeMessage(rpcpb.MemberRemoveRequestSchema, message);
    this.replyToChange(call, this.reconfigure.remove(ID));
  }

  memberUpdate(call: UnaryCall, message: Uint8Array): void {
    const { ID, peerURLs } = decodeMessage(rpcpb.MemberUpdateRequestSchema, message);
    this.replyToChange(call, this.reconfigure.update(ID, peerURLs));
  }

  /** Only the leader can promote a learner, so other members forward the request. */
  memberPromote(call: UnaryCall, message: Uint8Array): void {
    const { ID } = decodeMessage(rpcpb.MemberPromoteRequestSchema, message);
    const promoted = this.leader.ask(
      () => this.reconfigure.promote(ID),
      (ask, urls) => ask.promote(urls, ID, metadataOf(call).token ?? ""),
      call,
    );
    this.replyToChange(call, promoted);
  }

  /** The header of a response about members carries no revision. */
  private readonly serveMemberList = (call: UnaryCall): void => {
    const members = this.members.list().map(memberFields);
    this.responder.respond(call, messageBytes(rpcpb.MemberListResponseSchema, { members }), NO_REVISION);
  };

  /** Remove, update and promote all respond with the current members, in the same fields as MemberList. */
  private replyToChange(call: UnaryCall, change: Promise<Outcome<unknown>>): void {
    replyAfter(call, change, () => this.serveMemberList(call));
  }
}

function memberFields({ id, name, peerUrls, clientUrls, isLearner }: Member) {
  return { ID: id, name, peerURLs: [...peerUrls], clientURLs: [...clientUrls], isLearner };
}
