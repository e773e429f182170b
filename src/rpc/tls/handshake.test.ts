// Tests how the server side of a TLS handshake reports a failure.

import type { Socket } from "node:net";
import { type Duplex, duplexPair } from "node:stream";
import { expect, test } from "vitest";
import { turns } from "#testing";
import { issue } from "../x509/testkit.js";
import { beginHandshake } from "./handshake.js";
import { TlsRules } from "./tls.js";

test.each<[string, (client: Duplex, server: Duplex) => void, RegExp]>([
  ["sends plain HTTP", (client) => client.write("GET / HTTP/1.1\r\n\r\n"), /^tls: http request$/],
  ["disconnects", (_, server) => server.destroy(), /^EOF: the client closed the connection during/],
])("the failure of a client that %s is reported once", async (_, act, reason) => {
  const [client, server] = duplexPair();
  const { cert, key } = issue();
  const outcomes: string[] = [];
  beginHandshake(server as Socket, new TlsRules({ cert, key, selfSigned: true }), ["h2"], {
    onSecure: () => outcomes.push("secure"),
    onFailure: (text) => outcomes.push(text),
  });
  act(client, server);
  await turns();
  expect(outcomes).toEqual([expect.stringMatching(reason)]);
});
