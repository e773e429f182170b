// `etcdctl move-leader`, which transfers the Raft leadership to another member, for example before
// maintenance. The current leader must be among the endpoints.

import { badArgs, hexId } from "#base";
import { type Client, EtcdError } from "#client";
import { rpcpb } from "#proto";
import { parsed } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { clientAt } from "./endpoint.js";
import { hexUint } from "./ids.js";

const METHOD = rpcpb.Maintenance.method;

export const MOVE_LEADER: CtlCommand = { args: "<transferee-member-id>", run: moveLeader };

/** Finds the leader among the endpoints and calls it, because other members reject the call. */
async function moveLeader(context: Context): Promise<Output> {
  const to = parsed(context.only("move-leader command needs 1 argument"), hexUint, badArgs);
  const endpoints = await context.endpoints();
  let failure: EtcdError | undefined;
  for (const endpoint of endpoints) {
    let client: Client;
    let status: rpcpb.StatusResponse;
    try {
      client = await clientAt(endpoint, endpoints.length === 1, context);
      status = await context.call(client, METHOD.status, {});
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      failure = error; // Another endpoint may be the leader.
      continue;
    }
    const from = status.leader;
    if (status.header?.memberId !== from) continue;
    const message = await context.call(client, METHOD.moveLeader, { targetID: to });
    const text = `Leadership transferred from ${hexId(from)} to ${hexId(to)}\n`;
    return { kind: "custom", schema: METHOD.moveLeader.output, message, text };
  }
  throw failure ?? badArgs(`no leader endpoint given at [${endpoints.join(" ")}]`);
}
