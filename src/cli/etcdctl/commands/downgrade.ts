// `etcdctl downgrade validate`, `enable` and `cancel`, which check, start and cancel the downgrade of a
// cluster to the previous minor version. Once it is enabled, the members can be replaced with that version.

import { badArgs } from "#base";
import { rpcpb } from "#proto";
import type { Context, CtlCommand } from "../context.js";

const METHOD = rpcpb.Maintenance.method.downgrade;
const ACTION = rpcpb.DowngradeRequest_DowngradeAction;
const TARGET = "<TARGET_VERSION>";

export const DOWNGRADE: CtlCommand = {
  args: TARGET,
  children: [
    {
      name: "validate",
      args: TARGET,
      short: "Checks whether the cluster can be downgraded to a version, and changes nothing",
      run: (context) => downgrade(context, ACTION.VALIDATE, targetOf(context)),
    },
    {
      name: "enable",
      args: TARGET,
      short: "Begins a downgrade, after which you replace the members one at a time",
      run: (context) => downgrade(context, ACTION.ENABLE, targetOf(context)),
    },
    {
      name: "cancel",
      short: "Abandons a downgrade that has begun",
      run: (context) => downgrade(context, ACTION.CANCEL, ""),
    },
  ],
};

function targetOf({ args }: Context): string {
  if (args.length < 1) throw badArgs("TARGET_VERSION not provided");
  if (args.length > 1) throw badArgs("too many arguments");
  if (args[0] === "") throw badArgs("target version not provided");
  return args[0];
}

async function downgrade(context: Context, action: rpcpb.DowngradeRequest_DowngradeAction, version: string) {
  const message = await context.call(await context.client(), METHOD, { action, version });
  const text = `Downgrade ${ACTION[action].toLowerCase()} success, cluster version ${message.version}\n`;
  return { kind: "custom" as const, schema: METHOD.output, message, text };
}
