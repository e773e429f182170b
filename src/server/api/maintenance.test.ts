// Tests when a request for the alarms counts as the second half of `etcdctl endpoint health`.

import { expect, onTestFinished, test, vi } from "vitest";
import { EMPTY_BYTES, utf8 } from "#base";
import { ErrDiskBehind, messageBytes, PROBE_KEY, rpcpb } from "#proto";
import { MemoryDisk } from "#storage";
import { Life } from "../testkit.js";
import type { UnaryCall } from "./call.js";
import { METHODS, type UnaryMethod } from "./methods.js";

test("a health check covers the retries of its alarm list, and ends when it has passed", async () => {
  const { server } = await Life.begin(new MemoryDisk());
  onTestFinished(() => server.stop());
  const call = (method: string, request = EMPTY_BYTES): Promise<string> =>
    new Promise((resolve) => {
      const handler = METHODS.find(({ name }) => name === method)!.handler(server.services) as UnaryMethod;
      const responses: Partial<UnaryCall> = { reply: () => resolve("ok"), fail: (_, text) => resolve(text) };
      handler(responses as UnaryCall, request);
    });
  const fault = vi.spyOn(server.tasks.diskCheck, "fault").mockResolvedValue("hung");

  await call("Range", messageBytes(rpcpb.RangeRequestSchema, { key: utf8(PROBE_KEY) }));
  expect([await call("Alarm"), await call("Alarm")]).toEqual([ErrDiskBehind.message, ErrDiskBehind.message]);
  fault.mockResolvedValueOnce(undefined);
  expect([await call("Alarm"), await call("Alarm")]).toEqual(["ok", "ok"]);
});
