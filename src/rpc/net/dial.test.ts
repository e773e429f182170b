// Tests how an attempt to connect fails, and what a new connection says about itself.

import { expect, test } from "vitest";
import { StatusCode } from "#proto";
import { ManualClock } from "#testing";
import { settings } from "../../../test/compatibility/http2/raw-client.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { dial, type ServerAddress } from "./dial.js";
import { goaway } from "./rejection.js";

function attempt(address: ServerAddress = { host: "::1", port: 2379 }) {
  const [peer, clock, abort] = [new ScriptedPeer(), new ManualClock(), new AbortController()];
  const options = { address, clock, signal: abort.signal, connectTimeoutMs: 500 };
  return { peer, clock, abort, dialed: dial({ ...options, openSocket: () => peer.socket }) };
}

test.each<[string, (attempted: ReturnType<typeof attempt>) => unknown]>([
  ["Error while dialing: timed out", ({ clock }) => clock.advance(500)],
  ["the attempt was given up", ({ abort }) => abort.abort()],
  ["Error while dialing: refused", ({ peer }) => peer.socket.destroy(new Error("refused"))],
  ["Error while dialing: the connection was closed", ({ peer }) => peer.socket.destroy()],
  [
    "server sent GOAWAY: INADEQUATE_SECURITY: no",
    ({ peer }) => [peer.socket.emit("connect"), peer.socket.push(goaway("no"))],
  ],
])("an attempt that fails with %j may be retried, and closes its socket", async (text, cause) => {
  const attempted = attempt();
  cause(attempted);
  const message = `connection error: desc = "transport: ${text}"`;
  const status = { code: StatusCode.Unavailable, message, unprocessed: true };
  await expect(attempted.dialed).rejects.toMatchObject({ status });
  expect(attempted.peer.socket.destroyed).toBe(true);
});

test.each([
  [{ host: "::1", port: 2379 }, "[::1]:2379"],
  [{ path: "/run/member-1.test:2379" }, "member-1.test:2379"],
  [{ path: "/run/a b" }, "localhost"],
])(
  "a connection to %j has the authority %s, and outlives the limits of its attempt",
  async (address, authority) => {
    const { peer, clock, abort, dialed } = attempt(address);
    peer.socket.emit("connect");
    await peer.send(settings());
    const connection = await dialed;
    abort.abort();
    clock.advance(500);
    await connection.stream("/t.S/Chat", { onMessage: () => {}, onEnd: () => {} });
    expect(await peer.send()).toEqual([
      expect.stringContaining(`:scheme=http :path=/t.S/Chat :authority=${authority} `),
    ]);
  },
);

test("a TLS server that does not select h2 is rejected", async () => {
  const { socket } = new ScriptedPeer({ alpnProtocol: "http/1.1" });
  const dialed = dial({ address: { host: "::1", port: 2379 }, tls: {}, openSocket: () => socket });
  socket.emit("secureConnect");
  await expect(dialed).rejects.toThrow(
    "transport: authentication handshake failed: the server does not speak h2",
  );
});
