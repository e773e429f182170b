// Writes the log lines that record changes to the membership, users, roles and permissions. The messages are
// the same as etcd's, because tools wait for some of them and operators search for them. No line contains a
// key.

import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import type { Logger } from "#base";
import type { Member } from "#cluster";
import { type LogOperation, type MemberId, Operation, type ParsedRequest } from "#proto";

/** Logs a membership change. `before` is undefined for an added member, and `after` for a removed one. */
export function logMember(
  logger: Logger,
  id: MemberId,
  before: Member | undefined,
  after: Member | undefined,
): void {
  if (after === undefined) {
    logger.info("removed member", {
      "removed-remote-peer-id": id,
      "removed-remote-peer-urls": before?.peerUrls,
      "removed-remote-peer-is-learner": before?.isLearner,
    });
  } else if (before === undefined) {
    logger.info("added member", {
      "added-peer-id": id,
      "added-peer-peer-urls": after.peerUrls,
      "added-peer-is-learner": after.isLearner,
    });
  } else if (before.isLearner && !after.isLearner) {
    logger.info("promote member", { "promoted-member-id": id });
  } else {
    logger.info("updated member", {
      "updated-remote-peer-id": id,
      "updated-remote-peer-urls": after.peerUrls,
      "updated-remote-peer-is-learner": after.isLearner,
    });
  }
}

type Line = readonly [text: string, fields: (data: Uint8Array, from: ParsedRequest) => object];

const USER_LINES: ReadonlyMap<number, Line> = new Map([
  row(Operation.AuthUserAdd, "added a user", ({ name }) => ({ "user-name": name })),
  row(Operation.AuthUserDelete, "deleted a user", ({ name }) => ({ "user-name": name })),
  row(Operation.AuthUserChangePassword, "changed a password of a user", ({ name }) => ({
    "user-name": name,
  })),
  row(Operation.AuthUserGrantRole, "granted a role to a user", ({ user, role }) => ({
    "user-name": user,
    "added-role-name": role,
  })),
  row(Operation.AuthUserRevokeRole, "revoked a role from a user", ({ name, role }) => ({
    "user-name": name,
    "revoked-role-name": role,
  })),
  row(Operation.AuthRoleAdd, "created a role", ({ name }) => ({ "role-name": name })),
  row(Operation.AuthRoleDelete, "deleted a role", ({ role }) => ({ "role-name": role })),
  row(Operation.AuthRoleGrantPermission, "granted/updated a permission to a user", ({ name, perm }) => ({
    "user-name": name,
    "permission-name": ["READ", "WRITE", "READWRITE"][perm?.permType ?? 0],
  })),
  row(Operation.AuthRoleRevokePermission, "revoked a permission on range", ({ role }) => ({
    "role-name": role,
  })),
]);

function row<Desc extends DescMessage>(
  operation: LogOperation<Desc>,
  text: string,
  fields: (request: MessageShape<Desc>) => object,
): [number, Line] {
  return [operation.field, [text, (data, { start, end }) => fields(operation.decode(data, start, end))]];
}

/** Logs a successfully applied operation on users or roles. */
export function logUserChange(logger: Logger, data: Uint8Array, from: ParsedRequest): void {
  const line = USER_LINES.get(from.field);
  if (line === undefined || !logger.isEnabled("info")) return;
  const [text, fields] = line;
  logger.info(text, { ...fields(data, from) });
}
