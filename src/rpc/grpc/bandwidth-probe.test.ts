// Tests the exact time and amount of output at which a bandwidth probe of Go's gRPC is acknowledged.

import { expect, test } from "vitest";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { scriptedServer } from "../testing/scripted-connections.js";

const PAYLOAD = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);
const PROBE = h2.frame(h2.PING, 0, 0, PAYLOAD);
const ACK = `PING ACK [${PAYLOAD}]`;

/** A server that has sent some DATA, and has just acknowledged a first probe. */
async function probed() {
  const scene = await scriptedServer({ keepaliveMinTimeMs: 0 });
  await scene.peer.send(h2.headers(1, h2.requestFields("/t.S/Chat")));
  scene.held[0].send(Buffer.alloc(1000));
  await scene.peer.send();
  expect(await scene.peer.send(PROBE)).toEqual([ACK]);
  return scene;
}

test.each([
  [3, [], [ACK]],
  [4, [ACK], []],
])("a probe %i ms after the last one gets %j at once, and %j at the sweep", async (ms, atOnce, atSweep) => {
  const { clock, peer } = await probed();
  clock.advance(ms);
  expect(await peer.send(PROBE)).toEqual(atOnce);
  clock.advance(1000);
  expect(await peer.send()).toEqual(atSweep);
});

test("a waiting probe is acknowledged once 16 KiB of DATA have followed the last acknowledgement", async () => {
  const { held, peer } = await probed();
  held[0].send(Buffer.alloc(16_384 - 10));
  expect(await peer.send(PROBE)).toEqual(["DATA 1 [16379 bytes]"]);
  held[0].send(Buffer.alloc(0));
  expect(await peer.send()).toEqual(["DATA 1 [.....]", ACK]);
});

test("acknowledgements keep the order of their pings", async () => {
  const { peer } = await probed();
  expect(await peer.send(PROBE, h2.ping())).toEqual([ACK, "PING ACK [h2-tests]"]);
});
