// Tests that a watch response that is too large for gRPC fails its stream before it is encoded.

import { expect, onTestFinished, test, vi } from "vitest";
import { Etcd } from "./etcd.js";

// The real limit would take gigabytes.
vi.mock("../server/limits.js", async (original) => ({
  ...(await original<object>()),
  WATCH_RESPONSE_BYTES_MAX: 1000,
}));

test.each([
  [false, "trying to send message larger than max"],
  [true, '"events"'],
])("a response above the limit, with fragment=%s", async (fragment, expected) => {
  const etcd = await Etcd.start(
    { logLevel: "error", listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"] },
    { memory: true },
  );
  onTestFinished(() => etcd.stop());
  await etcd.client().kv.put("a", "v".repeat(2000));
  const body = JSON.stringify({ create_request: { key: "YQ==", start_revision: 1, fragment } });
  const response = await fetch(`http://127.0.0.1:${etcd.clientPort()}/v3/watch`, { method: "POST", body });
  let text = "";
  for await (const chunk of response.body!) {
    text += Buffer.from(chunk).toString();
    if (/"(events|error)"/.test(text)) break;
  }
  expect(text).toContain(expected);
});
