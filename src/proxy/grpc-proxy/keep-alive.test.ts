// Tests the proxy's keepalive stream with a fake cluster that echoes each request.

import { expect, test, vi } from "vitest";
import { utf8, utf8Text } from "#base";
import { KeepAliveStream } from "./keep-alive.js";

test("requests that are repeated while they wait share a call, and each gets a response before the stream ends", async () => {
  const forwardStream = vi.fn(async function* (_path: string, request: Uint8Array) {
    yield request;
  });
  const leases = Array.from({ length: 5000 }, (_, i) => `lease ${i}`);
  const requests = Array.from({ length: 8 }, () => leases).flat();
  const responses: string[] = [];
  const atEnd = await new Promise((resolve, fail) => {
    const send = (response: Uint8Array) => responses.push(utf8Text(response)) > 0;
    const end = () => resolve(responses.toSorted());
    const stream = new KeepAliveStream({ forwardStream }, { metadata: new Map() as never, send, end, fail });
    for (const request of requests) stream.onMessage(utf8(request));
    stream.onHalfClose();
  });
  expect(atEnd).toEqual(requests.toSorted());
  expect(forwardStream.mock.calls.length).toBeLessThan(1.5 * leases.length);
});
