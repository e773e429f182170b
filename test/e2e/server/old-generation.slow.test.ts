// V8 aborts a process whose old generation is full, whether or not the process has a memory limit.

import { fromBinary } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { utf8 } from "#base";
import { messageBytes, rpcpb } from "#proto";
import { dial } from "#rpc";
import { newMember } from "../../support/index.js";

/**
 * Without a memory limit, the member samples its heap once a second. About 5,000 watchers lie between the first
 * rejection and the end of this small heap, so the leak must add far fewer per second, however fast the machine is.
 */
const BATCH = 250;
const PACE = { interval: 100 };

test.runIf(process.platform === "linux")("a leak of watchers is stopped before V8 aborts", async () => {
  const member = newMember({ env: { NODE_OPTIONS: "--max-old-space-size=48" } });
  onTestFinished(() => member.destroy());
  const port = Number((await member.start()).endpoint.split(":").at(-1));
  const connection = await dial({ address: { host: "127.0.0.1", port } });
  onTestFinished(() => connection.destroy("the test is over"));
  let [created, answered] = [0, 0];
  let rejection: string | undefined;
  const create = (): void => {
    const value = { key: utf8(`job/${created++}`.padEnd(1000)) };
    call.send(messageBytes(rpcpb.WatchRequestSchema, { requestUnion: { case: "createRequest", value } }));
  };
  const call = await connection.stream("/etcdserverpb.Watch/Watch", {
    onMessage(message) {
      rejection ||= fromBinary(rpcpb.WatchResponseSchema, message).cancelReason;
      answered++;
    },
    onEnd() {
      rejection ||= "the stream has ended";
    },
  });
  const leak = (): string | undefined => {
    if (!rejection && answered === created) for (let i = 0; i < BATCH; i++) create();
    return rejection;
  };
  await expect.poll(leak, PACE).toBeTruthy();
  expect(rejection).toContain("the member is short of memory");
  await connection.unary("/etcdserverpb.KV/Put", messageBytes(rpcpb.PutRequestSchema, { key: utf8("key") }));
});
