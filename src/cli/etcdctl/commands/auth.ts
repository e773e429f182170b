// `etcdctl auth enable`, `disable` and `status`, which turn the cluster's authentication on or off and report
// its state. Users and roles are managed by user.ts and role.ts.

import { EtcdError } from "#client";
import { ErrRootRoleNotExist, rpcpb } from "#proto";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";

const METHOD = rpcpb.Auth.method;
const ROOT = "root";

export const AUTH: CtlCommand = {
  args: "<enable or disable>",
  long: "Enable or disable authentication",
  children: [
    { name: "enable", short: "Enables authentication", run: enable },
    { name: "disable", short: "Disables authentication", run: disable },
    { name: "status", short: "Returns authentication status", run: status },
  ],
};

function refuseArgs(context: Context, name: string): void {
  context.exactly(0, `auth ${name} command does not accept any arguments`);
}

/** If the user root lacks the role root, this creates and grants that role first. */
async function enable(context: Context): Promise<undefined> {
  refuseArgs(context, "enable");
  const client = await context.client();
  try {
    await context.call(client, METHOD.authEnable, {});
  } catch (error) {
    if (!(error instanceof EtcdError) || error.row !== ErrRootRoleNotExist) throw error;
    await context.call(client, METHOD.roleAdd, { name: ROOT });
    await context.call(client, METHOD.userGrantRole, { user: ROOT, role: ROOT });
    await context.call(client, METHOD.authEnable, {});
  }
  context.streams.out("Authentication Enabled\n");
}

async function disable(context: Context): Promise<undefined> {
  refuseArgs(context, "disable");
  await context.call(await context.client(), METHOD.authDisable, {});
  context.streams.out("Authentication Disabled\n");
}

async function status(context: Context): Promise<Output> {
  refuseArgs(context, "status");
  const message = await context.call(await context.client(), METHOD.authStatus, {});
  const text = `Authentication Status: ${message.enabled}\nAuthRevision: ${message.authRevision}\n`;
  return { kind: "answer", schema: METHOD.authStatus.output, message, text };
}
