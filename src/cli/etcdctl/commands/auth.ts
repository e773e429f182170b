// `etcdctl auth enable`, `disable` and `status`, which turn the cluster's authentication on or off and report
// its state. Users and roles are managed by user.ts and role.ts.

import { readFile } from "node:fs/promises";
import { badArgs, ExitCode, ExitError, orExit } from "#base";
import { type Client, EtcdError } from "#client";
import {
  ErrAuthFailed,
  ErrAuthNotEnabled,
  ErrRoleAlreadyExist,
  ErrRootRoleNotExist,
  ErrUserAlreadyExist,
  rpcpb,
} from "#proto";
import { flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";

const METHOD = rpcpb.Auth.method;
const ROOT = "root";
const PASSWORD_FILE = "root-password-file";

export const AUTH: CtlCommand = {
  args: "<enable or disable>",
  children: [
    {
      name: "enable",
      short: "Requires clients to authenticate, and enforces their permissions",
      flags: [
        flag(
          PASSWORD_FILE,
          "",
          "first create the user root with the password in this file; safe to run again",
        ),
      ],
      run: enable,
    },
    { name: "disable", short: "Gives every client full access, and keeps the users and roles", run: disable },
    {
      name: "status",
      short: "Shows whether authentication is on, and the revision of the users and roles",
      run: status,
    },
  ],
};

async function enable(context: Context): Promise<undefined> {
  context.exactly(0, "auth enable command does not accept any arguments");
  const { flags } = context;
  const password = flags.has(PASSWORD_FILE) ? await readPassword(flags.text(PASSWORD_FILE)) : undefined;
  // With a password, some calls are expected to fail, and their warnings would look like a failure.
  const client = await context.client(undefined, password === undefined ? {} : { onAttemptFailed() {} });
  if (password === undefined) await enableWithRole(context, client);
  else if (!(await isEnabledWith(context, client, password))) {
    await setRootPassword(context, client, password);
    await enableWithRole(context, client);
  }
  context.streams.out("Authentication Enabled\n");
}

/** Ignores a byte order mark and surrounding whitespace, such as a final newline. */
async function readPassword(file: string): Promise<string> {
  const decode = async (): Promise<string> =>
    new TextDecoder("utf-8", { fatal: true }).decode(await readFile(file));
  const password = (await orExit(ExitCode.BadArgs, decode, `cannot read --${PASSWORD_FILE}: `)).trim();
  if (!/^[^\r\n]+$/.test(password)) throw badArgs(`${file} must contain one line with the password`);
  return password;
}

/**
 * Returns false if authentication is disabled.
 * @throws ExitError if it is enabled, and root has another password
 */
async function isEnabledWith(context: Context, client: Client, password: string): Promise<boolean> {
  try {
    await context.call(client, METHOD.authenticate, { name: ROOT, password });
    return true;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    if (error.row === ErrAuthNotEnabled) return false;
    if (error.row !== ErrAuthFailed) throw error;
    throw new ExitError(
      ExitCode.Error,
      `authentication is already enabled, and root has another password than --${PASSWORD_FILE}. ` +
        'Remedy: put the current password into the file, or change it with "etcdctl user passwd root"',
    );
  }
}

/**
 * An existing user is replaced by one with the same roles, because a user that was created with --no-password
 * cannot get a password.
 */
async function setRootPassword(context: Context, client: Client, password: string): Promise<void> {
  const user = { name: ROOT, password, options: { noPassword: false } };
  try {
    await context.call(client, METHOD.userAdd, user);
  } catch (error) {
    if (!(error instanceof EtcdError) || error.row !== ErrUserAlreadyExist) throw error;
    const { roles } = await context.call(client, METHOD.userGet, { name: ROOT });
    await context.call(client, METHOD.userDelete, { name: ROOT });
    await context.call(client, METHOD.userAdd, user);
    for (const role of roles) await context.call(client, METHOD.userGrantRole, { user: ROOT, role });
  }
}

/** If the user root lacks the role root, this creates and grants that role first. */
async function enableWithRole(context: Context, client: Client): Promise<void> {
  try {
    await context.call(client, METHOD.authEnable, {});
  } catch (error) {
    if (!(error instanceof EtcdError) || error.row !== ErrRootRoleNotExist) throw error;
    await context.call(client, METHOD.roleAdd, { name: ROOT }).catch((failure: unknown) => {
      if (!(failure instanceof EtcdError) || failure.row !== ErrRoleAlreadyExist) throw failure;
    });
    await context.call(client, METHOD.userGrantRole, { user: ROOT, role: ROOT });
    await context.call(client, METHOD.authEnable, {});
  }
}

async function disable(context: Context): Promise<undefined> {
  context.exactly(0, "auth disable command does not accept any arguments");
  await context.call(await context.client(), METHOD.authDisable, {});
  context.streams.out("Authentication Disabled\n");
}

async function status(context: Context): Promise<Output> {
  context.exactly(0, "auth status command does not accept any arguments");
  const message = await context.call(await context.client(), METHOD.authStatus, {});
  const text = `Authentication Status: ${message.enabled}\nAuthRevision: ${message.authRevision}\n`;
  return { kind: "custom", schema: METHOD.authStatus.output, message, text };
}
