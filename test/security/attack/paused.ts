// Pauses a member for ten seconds, like a virtual machine that is migrated, while an honest client has
// thousands of calls in flight. The calls time out and the client cancels them. Its connection and its watch
// must survive that.

import { messageBytes, rpcpb } from "#proto";
import { streamOn } from "../../../src/rpc/testing/message-stream.js";
import { type Attack, outcome, pause, summary } from "./member.js";

const CALLS = 3_000;
const PAUSE_MS = 10_000;
const TIMEOUT_MS = 5_000;
const RANGE = "/etcdserverpb.KV/Range";
const PUT = "/etcdserverpb.KV/Put";

const key = Buffer.from("watched");
const value = { case: "createRequest" as const, value: { key } };
const createWatch = messageBytes(rpcpb.WatchRequestSchema, { requestUnion: value });

export const expiredCalls: Attack = (member) =>
  member.withConnection(async (connection) => {
    const disconnects: string[] = [];
    connection.onUnusable = (reason) => disconnects.push(reason);
    const watch = streamOn(connection, "/etcdserverpb.Watch/Watch");
    await watch.send(createWatch);
    const events = watch[Symbol.asyncIterator]();
    await events.next();

    process.kill(member.pid, "SIGSTOP");
    const range = messageBytes(rpcpb.RangeRequestSchema, { key });
    const calls = Array.from({ length: CALLS }, () =>
      connection.unary(RANGE, range, { timeoutMs: TIMEOUT_MS }).then(
        () => "answered",
        (error: Error) => error.message,
      ),
    );
    await pause(PAUSE_MS);
    process.kill(member.pid, "SIGCONT");
    const saw = summary(await Promise.all(calls));

    await outcome(connection, PUT, messageBytes(rpcpb.PutRequestSchema, { key }));
    const event = await events.next();
    watch.cancel();
    if (event.done === true || disconnects.length > 0)
      throw new Error(`the connection was cut: ${disconnects.join()}`);
    return { saw, stoodStill: true };
  });
