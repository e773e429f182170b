// Enables authentication with a password for root, for `etcdctl auth enable` and for a member with
// --auth-root-password-file. Each step can be repeated, so a failed attempt can start again from the beginning.

import { isUtf8 } from "node:buffer";
import { ErrRoleAlreadyExist, ErrRootRoleNotExist, ErrUserAlreadyExist } from "#proto";
import type { AuthClient } from "./auth.js";
import type { CallOptions } from "./config.js";
import { EtcdError } from "./errors.js";

const ROOT = "root";

/** Ignores a byte order mark and surrounding whitespace, such as a final newline. */
export function decodePassword(content: Uint8Array): string {
  if (!isUtf8(content)) throw new Error("the file must be saved as UTF-8");
  const password = new TextDecoder().decode(content).trim();
  if (!/^[^\r\n]+$/.test(password)) throw new Error("the file must contain one line with the password");
  return password;
}

/**
 * An existing user is replaced by one with the same roles, because a user that was created with --no-password
 * cannot get a password.
 */
export async function setRootPassword(
  auth: AuthClient,
  password: string,
  options: CallOptions,
): Promise<void> {
  try {
    await auth.addUser(ROOT, password, options);
  } catch (error) {
    if (!(error instanceof EtcdError) || error.row !== ErrUserAlreadyExist) throw error;
    const { roles } = await auth.getUser(ROOT, options);
    await auth.deleteUser(ROOT, options);
    await auth.addUser(ROOT, password, options);
    for (const role of roles) await auth.grantRole(ROOT, role, options);
  }
}

/** If the user root lacks the role root, this creates and grants that role first. */
export async function enableWithRole(auth: AuthClient, options: CallOptions): Promise<void> {
  try {
    await auth.enable(options);
  } catch (error) {
    if (!(error instanceof EtcdError) || error.row !== ErrRootRoleNotExist) throw error;
    await auth.addRole(ROOT, options).catch((failure: unknown) => {
      if (!(failure instanceof EtcdError) || failure.row !== ErrRoleAlreadyExist) throw failure;
    });
    await auth.grantRole(ROOT, ROOT, options);
    await auth.enable(options);
  }
}
