// Tests in which second the sweep acts on a silent peer: for the handshake, keepalive, a probe and a graceful stop.

import { expect, test } from "vitest";
import type { ManualClock } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { cutLine, scriptedClient, scriptedServer } from "../testing/scripted-connections.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";

const PING = "PING [keepaliv]";
const ACK = h2.frame(h2.PING, h2.ACK, 0, Buffer.from("keepaliv"));
const HOLD = h2.call(1, "x", "/t.S/Hold");
const KEEPALIVE = { keepaliveIntervalMs: 3000, keepaliveTimeoutMs: 2000 };

/** Lets seconds pass, and returns what the peer sees in each. It sends `input[second]` after that second's sweep. */
async function timeline(
  { clock, peer }: { clock: ManualClock; peer: ScriptedPeer },
  seconds: number,
  input: Record<number, Buffer> = {},
): Promise<string[]> {
  const seen: string[] = [];
  for (let second = 1; second <= seconds; second++) {
    clock.advance(1000);
    for (const line of await peer.send()) seen.push(`${second}: ${line}`);
    if (peer.socket.destroyed) return [...seen, `${second}: closed`];
    if (second in input) await peer.send(input[second]);
  }
  return seen;
}

test.each([
  ["is silent", {}, [`3: ${PING}`, "5: closed"]],
  ["acknowledges the PING", { 3: ACK }, [`3: ${PING}`, `6: ${PING}`, "8: closed"]],
  ["sends something else after the PING", { 4: h2.settingsAck }, [`3: ${PING}`, `7: ${PING}`, "9: closed"]],
  ["sends something before the PING", { 2: h2.settingsAck }, [`5: ${PING}`, "7: closed"]],
  ["sends something else in the second of the PING", { 3: h2.settingsAck }, [`3: ${PING}`, "5: closed"]],
])("the server's keepalive for a client that %s", async (_what, input, seen) => {
  const scene = await scriptedServer(KEEPALIVE);
  expect(await timeline(scene, 10, input)).toEqual(seen);
  expect(scene.log).toEqual([cutLine("keepalive-timeout", "a keepalive PING was not answered")]);
});

test.each(["keepaliveIntervalMs", "keepaliveTimeoutMs"])("a %s of 0 disables keepalive", async (option) => {
  expect(await timeline(await scriptedServer({ ...KEEPALIVE, [option]: 0 }), 6)).toEqual([]);
});

test("the server acknowledges an unfinished request in each second in which more of it has arrived", async () => {
  const scene = await scriptedServer({});
  const part = (bytes: Buffer): Buffer => h2.frame(h2.DATA, 0, 1, Buffer.concat([bytes, Buffer.alloc(1000)]));
  const start = Buffer.concat([h2.headers(1, h2.requestFields("/t.S/Hold")), part(Buffer.of(0, 0, 1, 0, 0))]);
  const seen = await timeline(scene, 5, { 1: start, 3: part(Buffer.alloc(0)) });
  expect(seen).toEqual([
    expect.stringMatching(/^2: WINDOW_UPDATE.*1005/),
    expect.stringMatching(/^4: WINDOW_UPDATE.*1000/),
  ]);
});

test("a client pings only while a call is open", async () => {
  const scene = await scriptedClient({ keepaliveTimeMs: 2000, keepaliveTimeoutMs: 1000 });
  expect(await timeline(scene, 4)).toEqual([]);
  await scene.connection.stream("/t.S/Chat", { onMessage: () => {}, onEnd: () => {} });
  await scene.peer.send();
  expect(await timeline(scene, 9, { 1: ACK })).toEqual([`1: ${PING}`, `3: ${PING}`, "4: closed"]);
});

test("a probe sends one PING even without keepalive, and gives the client five seconds", async () => {
  const scene = await scriptedServer({ keepaliveIntervalMs: 0 });
  const { clock, connection, peer } = scene;
  clock.advance(300);
  connection.probe();
  connection.probe();
  expect([connection.silentMs, await peer.send()]).toEqual([300, [PING]]);
  expect(await timeline(scene, 9)).toEqual(["5: closed"]);
});

test("a client that has sent no SETTINGS after ten seconds is told so", async () => {
  const { clock, log, server } = await scriptedServer();
  clock.advance(3000);
  const peer = new ScriptedPeer();
  server.accept(peer.socket);
  await peer.send(h2.PREFACE);
  expect(await timeline({ clock, peer }, 10)).toEqual([
    "10: GOAWAY 0 SETTINGS_TIMEOUT [no SETTINGS in time]",
  ]);
  expect(log).toEqual([cutLine("handshake-timeout", "no SETTINGS in time")]);
});

test.each([
  ["no call", [], ["2: GOAWAY 0 NO_ERROR [graceful_stop]", "4: closed"]],
  [
    "a call that does not end",
    [HOLD],
    ["2: GOAWAY 1 NO_ERROR [graceful_stop]", "6: GOAWAY 1 NO_ERROR [the server is closing]", "6: closed"],
  ],
])(
  "a graceful stop of six seconds goes on without the acknowledgement of a client with %s",
  async (_what, calls, seen) => {
    const scene = await scriptedServer();
    await scene.peer.send(...calls);
    scene.clock.advance(3000);
    const stops = [scene.server.stop(6000), scene.server.stop(60_000)];
    expect(await scene.peer.send()).toEqual([
      "GOAWAY 2147483647 NO_ERROR [graceful_stop]",
      "PING [drain...]",
    ]);
    expect(await timeline(scene, 9)).toEqual(seen);
    await Promise.all(stops);
  },
);

test("a connection that has sent its final GOAWAY sends no PING", async () => {
  const scene = await scriptedServer({ keepaliveIntervalMs: 2000 });
  void scene.server.stop(60_000);
  await scene.peer.send();
  expect(await timeline(scene, 2)).toEqual(["2: GOAWAY 0 NO_ERROR [graceful_stop]"]);
  const written = scene.connection.out.bytesWritten;
  scene.connection.probe();
  expect([await scene.peer.send(), scene.connection.out.bytesWritten]).toEqual([[], written]);
});
