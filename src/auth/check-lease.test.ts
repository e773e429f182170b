// Tests the permission check for a lease, which depends on its keys, of which there may be a million.

import { expect, test } from "vitest";
import { Secret, utf8 } from "#base";
import { MemoryBuckets } from "#testing";
import { Auth, Identity, NO_TOKENS } from "./index.js";

const PASSWORD = { hashed: "", plain: new Secret("") };

test("root may access every lease without a lookup of its keys", () => {
  let listed = 0;
  const auth = new Auth(new MemoryBuckets(), NO_TOKENS, () => {
    listed++;
    return [utf8("k")];
  });
  auth.restore();
  for (const name of ["root", "alice"]) auth.addUser(name, PASSWORD, true);
  auth.grantRole("root", "root");
  auth.enable();
  expect(auth.checkLease(new Identity("root", auth.revision), 1n)).toBeUndefined();
  expect(listed).toBe(0);
  expect(auth.checkLease(new Identity("alice", auth.revision), 1n)).toHaveProperty(
    "name",
    "PermissionDenied",
  );
  expect(listed).toBe(1);
});
