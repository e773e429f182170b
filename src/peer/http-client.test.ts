// Tests the kinds of peer URL that `getRaw` has to handle without Node's HTTP client, and how connections end.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { ADDRESSES } from "#rpc";
import { Authority } from "../../test/e2e/client/certificates.js";
import { have } from "../../test/support/needs.js";
import { PeerHttpClient } from "./http-client.js";
import { ADDRESS_CHECK_MS } from "./limits.js";

const REQUEST = { path: "/raft", headers: { "X-Raft-To": "2" }, silenceMs: 10_000 };

const repeatRequest: RequestListener = ({ url, headers, socket }, response) => {
  response.setHeader("Connection", "close");
  response.end([url, headers.host, headers["x-raft-to"], (socket as TLSSocket).servername].join(" "));
};

/** The body of the response. */
async function get(client: PeerHttpClient, url: string): Promise<string> {
  let text = "";
  const socket = client.getRaw(url, REQUEST, (bytes, length) => {
    text += Buffer.from(bytes.subarray(0, length));
  });
  await once(socket, "close");
  return text.split("\r\n\r\n")[1];
}

test.runIf(have("loopback")).each(["http", "https"])(
  "over %s a member is reached at the second address of its name",
  async (scheme) => {
    const found = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
    const find = vi.spyOn(ADDRESSES, "find").mockResolvedValue(found);
    onTestFinished(() => find.mockRestore());
    const authority = await Authority.create();
    const own = await authority.issue({ dns: ["one.test"] });
    const server = scheme === "https" ? createSecureServer(own, repeatRequest) : createServer(repeatRequest);
    onTestFinished(() => void server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const client = new PeerHttpClient(() => ({ ca: authority.cert }));
    const name = scheme === "https" ? "one.test" : "";
    expect(await get(client, `${scheme}://one.test:${port}`)).toBe(`/raft one.test:${port} 2 ${name}`);
    if (scheme === "https") await expect(get(client, `https://two.test:${port}`)).rejects.toThrow("two.test");
  },
);

test("a member is reached at a unix socket", async () => {
  const folder = mkdtempSync(join(tmpdir(), "peer-"));
  const server = createServer(repeatRequest);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  onTestFinished(() => void server.close());
  await once(server.listen(join(folder, "one")), "listening");
  expect(await get(new PeerHttpClient(), `unix://${folder}/one`)).toBe("/raft localhost 2 ");
});

test("an invalid port is a connection error", async () => {
  for (const scheme of ["http", "https"])
    await expect(get(new PeerHttpClient(), `${scheme}://127.0.0.1:99999`)).rejects.toThrow("99999");
});

test.runIf(have("loopback")).each(["http", "https"])(
  "over %s a busy connection follows its name, and outlasts a DNS failure",
  async (scheme) => {
    const find = vi.spyOn(ADDRESSES, "find").mockResolvedValue([{ address: "127.0.0.2", family: 4 }]);
    let nowMs = 0;
    vi.spyOn(performance, "now").mockImplementation(() => nowMs);
    onTestFinished(() => void vi.restoreAllMocks());
    const authority = await Authority.create();
    const own = await authority.issue({ dns: ["one.test"] });
    const serve: RequestListener = ({ socket }, response) => response.end(socket.localAddress);
    let port = 0;
    for (const address of ["127.0.0.1", "127.0.0.2"]) {
      const server = scheme === "https" ? createSecureServer(own, serve) : createServer(serve);
      onTestFinished(() => void server.close());
      await once(server.listen(port, address), "listening");
      ({ port } = server.address() as AddressInfo);
    }
    const client = new PeerHttpClient(() => ({ ca: authority.cert }));
    onTestFinished(() => client.close());
    const reached = async (): Promise<string> => {
      let text = "";
      for (let i = 0; i < 4; i++) {
        nowMs += ADDRESS_CHECK_MS;
        ({ text } = await client.exchange(
          `${scheme}://one.test:${port}`,
          { ...REQUEST, method: "GET" },
          new Uint8Array(0),
        ));
        await new Promise(setImmediate);
      }
      return text;
    };
    expect(await reached()).toBe("127.0.0.2");
    find.mockRejectedValue(new Error("no such name"));
    expect(await reached()).toBe("127.0.0.2");
    find.mockResolvedValue([{ address: "127.0.0.1", family: 4 }]);
    expect(await reached()).toBe("127.0.0.1");
  },
);

test("a source address selects the IP version of a host name, and is not used for the other version", async () => {
  const both = [
    { address: "::1", family: 6 },
    { address: "127.0.0.1", family: 4 },
  ];
  vi.spyOn(ADDRESSES, "find").mockResolvedValue(both);
  onTestFinished(() => void vi.restoreAllMocks());
  const server = createServer(({ socket }, response) => response.end(socket.remoteAddress));
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  for (const [source, host] of [
    ["127.0.0.1", "one.test"],
    ["2001:db8::1", "127.0.0.1"],
  ]) {
    const client = new PeerHttpClient(undefined, source);
    onTestFinished(() => client.close());
    const response = await client.exchange(
      `http://${host}:${port}`,
      { ...REQUEST, method: "GET" },
      new Uint8Array(0),
    );
    expect(response.text, source).toBe("127.0.0.1");
  }
});

test("closing the client ends a request that the peer has not answered", async () => {
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new PeerHttpClient();
  const request = { method: "GET", path: "/version", silenceMs: 3_600_000 } as const;
  const response = client.exchange(url, request, new Uint8Array());
  await once(server, "request");
  client.close();
  expect(await response).toMatchObject({ status: 0, text: expect.stringContaining("socket hang up") });
});
