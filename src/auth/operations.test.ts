// Tests who may read users and roles, and that the members on which no client waits apply the same entries.

import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { Secret, WireWriter } from "#base";
import { ErrPermissionDenied, ErrUserNotFound, type LogOperation, Operation } from "#proto";
import { MemoryBuckets } from "#testing";
import { AUTH_OPERATIONS, Auth, Identity } from "./index.js";

/** Returns a member on which root and alice exist, and alice has the role "app" but not the role "other". */
function member() {
  const logins: boolean[] = [];
  const auth = new Auth(new MemoryBuckets(), {
    issue: ({ isAsked }) => `token ${logins.push(isAsked)}`,
    identify: () => undefined,
  });
  auth.restore();
  for (const name of ["root", "alice"]) auth.addUser(name, { hashed: "", plain: new Secret("") }, false);
  for (const name of ["root", "app", "other"]) auth.addRole(name);
  auth.grantRole("root", "root");
  auth.grantRole("alice", "app");
  auth.enable();
  const apply = <D extends DescMessage>(
    user: string,
    operation: LogOperation<D>,
    request: MessageInitShape<D>,
    out?: WireWriter,
  ) => {
    const [data, identity] = [operation.encode(request), new Identity(user, auth.revision)];
    const entry = { data, start: 0, end: data.length, identity, index: 1, nowMs: 0, out };
    return AUTH_OPERATIONS.get(operation.field)!(auth, entry);
  };
  return { apply, logins };
}

test("a user other than root may get only itself and its own roles", () => {
  const { apply } = member();
  expect([
    apply("alice", Operation.AuthUserGet, { name: "alice" }),
    apply("alice", Operation.AuthRoleGet, { role: "app" }),
    apply("alice", Operation.AuthUserGet, { name: "root" }),
    apply("alice", Operation.AuthRoleGet, { role: "other" }),
    apply("deleted", Operation.AuthRoleGet, { role: "app" }),
  ]).toEqual([undefined, undefined, ErrPermissionDenied, ErrPermissionDenied, ErrUserNotFound]);
});

test("a read succeeds on a member that sends no response", () => {
  const { apply } = member();
  expect(apply("root", Operation.AuthStatus, {})).toBeUndefined();
  expect(apply("root", Operation.AuthRoleGet, { role: "root" })).toBeUndefined();
});

test("the token provider learns whether the client of a login waits on this member", () => {
  const { apply, logins } = member();
  for (const out of [new WireWriter(), undefined]) apply("", Operation.Authenticate, { name: "alice" }, out);
  expect(logins).toEqual([true, false]);
});
