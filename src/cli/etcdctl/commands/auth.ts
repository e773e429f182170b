// `etcdctl auth enable`, `disable` and `status`, which turn the cluster's authentication on or off and report
// its state. Users and roles are managed by user.ts and role.ts.

import { readFile } from "node:fs/promises";
import { ExitCode, ExitError, orExit } from "#base";
import { type Client, decodePassword, EtcdError, enableWithRole, setRootPassword } from "#client";
import { ErrAuthFailed, ErrAuthNotEnabled, rpcpb } from "#proto";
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
  const read = (): Promise<string> => readFile(flags.text(PASSWORD_FILE)).then(decodePassword);
  const password = flags.has(PASSWORD_FILE)
    ? await orExit(ExitCode.BadArgs, read, `cannot read --${PASSWORD_FILE}: `)
    : undefined;
  // With a password, some calls are expected to fail, and their warnings would look like a failure.
  const client = await context.client(undefined, password === undefined ? {} : { onAttemptFailed() {} });
  if (password === undefined) await enableWithRole(client.auth, context.timeout);
  else if (!(await isEnabledWith(context, client, password))) {
    await setRootPassword(client.auth, password, context.timeout);
    await enableWithRole(client.auth, context.timeout);
  }
  context.streams.out("Authentication Enabled\n");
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
