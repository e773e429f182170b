// `etcdctl elect`, which campaigns in a leader election and then stays the leader until it is interrupted.
// With --listen it only observes the election, and prints each leader.

import { badArgs, ExitCode, ExitError, rawBytes } from "#base";
import { Election, whenAborted } from "#client";
import { flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";
import { currentKey, inSession, rangeOutput } from "./claims.js";

export const ELECT: CtlCommand = {
  args: "<election-name> [proposal]",
  flags: [flag("listen", false, "print each new leader instead of campaigning", { short: "l" })],
  run: elect,
};

async function elect(context: Context): Promise<undefined> {
  const [name, proposal] = context.args;
  if (context.args.length !== 1 && context.args.length !== 2) {
    throw badArgs("elect takes one election name argument and an optional proposal argument");
  }
  const isObserver = context.flags.bool("listen");
  if (proposal === undefined && !isObserver) throw badArgs("no proposal argument but -l not set");
  if (proposal !== undefined && isObserver) throw badArgs("proposal given but -l is set");
  const election = new Election(await context.client(), rawBytes(name));
  if (proposal === undefined) await observe(context, election);
  else await campaign(context, election, rawBytes(proposal));
}

async function observe(context: Context, election: Election): Promise<void> {
  const interrupted = context.host.interrupted();
  for await (const { header, kv } of election.observe({ signal: interrupted })) {
    await context.print(rangeOutput(header, kv));
  }
  if (!interrupted.aborted) throw new ExitError(ExitCode.Error, "elect: observer lost");
}

async function campaign(context: Context, election: Election, proposal: Uint8Array): Promise<void> {
  await inSession(context, {}, async (session, interrupted) => {
    const { key } = await election.campaign(session, proposal, { signal: interrupted });
    await context.print(await currentKey(session.client, key));
    await whenAborted(interrupted, session.lost);
    if (!interrupted.aborted) throw new ExitError(ExitCode.Error, "elect: session expired");
  });
}
