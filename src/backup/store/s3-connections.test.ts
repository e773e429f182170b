// Tests which CAs the S3 client trusts, and how it speaks to a proxy, against servers on loopback.

import { once } from "node:events";
import { createServer as createHttpServer, type Server } from "node:http";
import { createServer as createHttpsServer, get } from "node:https";
import { type AddressInfo, connect } from "node:net";
import { pipeline } from "node:stream";
import type { TLSSocket } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority } from "../../../test/e2e/client/certificates.js";
import { S3Connections } from "./s3-connections.js";
import type { Settings } from "./s3-settings.js";

const authority = await Authority.create();
const identity = await authority.issue({ ips: ["127.0.0.1"] });

async function portOf(server: Server, host = "127.0.0.1"): Promise<number> {
  await once(server.listen(0, host), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Starts a server. `request` makes a new connection to it, and resolves to the status or the error's code. */
async function clientOf(env: Settings) {
  const port = await portOf(createHttpsServer(identity, (_, response) => response.end()));
  const connections = new S3Connections(env);
  onTestFinished(() => connections.close());
  const options = {
    host: "127.0.0.1",
    port,
    agent: connections.agents.httpsAgent,
    headers: { connection: "close" },
  };
  const request = (): Promise<unknown> =>
    once(get(options), "response").then(
      ([response]) => response.resume().statusCode,
      (error) => error.code ?? error,
    );
  return { connections, port, request };
}

test("new connections trust the current CA bundle, which is parsed only when it changes", async () => {
  const { connections, request } = await clientOf({});
  const tlsOptions = vi.spyOn(
    connections as unknown as { tlsOptions(): { secureContext: object } },
    "tlsOptions",
  );
  const outcomes: unknown[] = [];
  for (const bundle of [undefined, authority.cert, authority.cert, undefined]) {
    connections.trust(bundle);
    outcomes.push(await request());
  }
  const untrusted = expect.stringMatching(/^UNABLE_TO_/);
  expect(outcomes).toEqual([untrusted, 200, 200, untrusted]);
  expect(new Set(tlsOptions.mock.results.map(({ value }) => value.secureContext)).size).toBe(3);
});

test.each(["http", "https"])("a proxy with an %s URL gets the target and the login", async (scheme) => {
  const proxy = scheme === "http" ? createHttpServer() : createHttpsServer(identity);
  const asked: unknown[] = [];
  const { connections, port, request } = await clientOf({
    HTTPS_PROXY: `${scheme}://me:p%40ss@127.0.0.1:${await portOf(proxy)}`,
  });
  proxy.on("connect", ({ url, headers }, client) => {
    asked.push(url, headers["proxy-authorization"]);
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    // Either side may reset the tunnel when the test ends.
    pipeline(client, connect(port, "127.0.0.1"), client, () => {});
  });
  connections.trust(authority.cert);
  expect(await request()).toBe(200);
  expect(asked).toEqual([`127.0.0.1:${port}`, `Basic ${btoa("me:p@ss")}`]);
});

test.each([
  ["localhost", "localhost"],
  ["127.0.0.1", false],
])("the handshake with the host %s has the server name %s", async (host, servername) => {
  const server = createHttpsServer(await authority.issue({ dns: ["localhost"], ips: ["127.0.0.1"] }));
  const connections = new S3Connections({});
  onTestFinished(() => connections.close());
  connections.trust(authority.cert);
  get({ host, port: await portOf(server, host), agent: connections.agents.httpsAgent }).on("error", () => {});
  const [{ socket }] = await once(server, "request");
  expect((socket as TLSSocket).servername).toBe(servername);
});
