// Tests which connections a listener rejects, what their clients are told, and what is logged.

import { once } from "node:events";
import { createServer } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { SILENT } from "#base";
import { turns } from "#testing";
import { Authority, serverRules } from "../../../test/e2e/client/certificates.js";
import type { ServerTls } from "../tls/tls.js";
import { dial } from "./dial.js";
import { type ListenerOptions, RpcListener } from "./listener.js";

const authority = await Authority.create();
const identity = await authority.issue({ ips: ["127.0.0.1"], dns: ["member.test"] });
const RULES = serverRules(identity);
const GET = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
const LOOPBACK = expect.stringMatching(/^127\.0\.0\.1:\d+$/);

function checkedBy(check: ServerTls["check"]): ServerTls {
  return { options: RULES.options, context: RULES.context, clientAuthorities: undefined, check };
}

/** Its HTTP server responds with whether the client's certificate was verified. */
async function listen(options: ListenerOptions) {
  const warnings: unknown[][] = [];
  const logger = { ...SILENT, warn: (...line: unknown[]) => void warnings.push(line) };
  const http = createServer(({ socket }, response) =>
    response.end(`verified: ${(socket as TLSSocket).authorized}`),
  );
  const listener = new RpcListener({ http, logger, ...options });
  onTestFinished(async () => {
    http.close();
    await listener.close();
  });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const host = { host: "127.0.0.1", port: listener.port };
  const plain = (): Socket => connect(host);
  const secure = (more = {}): TLSSocket => connectTls({ ...host, ca: authority.cert, ...more });
  return { listener, http, host, warnings, plain, secure };
}

function ask(socket: Socket, request = GET): Promise<string> {
  socket.write(request, "latin1");
  return text(socket);
}

test("an HTTP client on a TLS port gets Go's response before its first line is complete", async () => {
  const { warnings, plain } = await listen({ tls: RULES });
  expect(await ask(plain(), "GET /")).toBe(
    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n",
  );
  const error = "tls: first record does not look like a TLS handshake";
  expect(warnings).toEqual([
    ["rejected connection on client endpoint", { "remote-addr": LOOPBACK, "server-name": "", error }],
  ]);
});

test("a plaintext gRPC client on a TLS port is told to use https", async () => {
  const { host } = await listen({ tls: RULES });
  await expect(dial({ address: host })).rejects.toThrow(
    "INADEQUATE_SECURITY: this port expects TLS: use https://",
  );
});

test("a TLS client on a plaintext port gets a response that does not depend on an HTTP server", async () => {
  const { plain } = await listen({ http: undefined });
  expect(await ask(plain(), "\x16\x03\x01")).toBe("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
});

test.each<[string, ServerTls["check"], string, string]>([
  ["fails the check", () => "revoked", "revoked", "member.test"],
  [
    "makes the check throw",
    () => Promise.reject(new Error("bad")),
    "the certificate cannot be checked: bad",
    "",
  ],
])(
  "a peer whose certificate %s gets the reason, which is also logged",
  async (_, check, error, servername) => {
    const { warnings, secure } = await listen({ tls: checkedBy(check), audience: "peer" });
    expect((await ask(secure({ servername }))).split("\r\n")[0]).toBe(`HTTP/1.1 401 ${error}`);
    expect(warnings).toEqual([
      ["rejected connection on peer endpoint", { "remote-addr": LOOPBACK, "server-name": servername, error }],
    ]);
  },
);

test.each([
  ["accepts", undefined],
  ["rejects", "revoked"],
])("a client that leaves during a check that %s it is neither served nor logged", async (_, rejection) => {
  const check = async (socket: TLSSocket) => {
    socket.destroy();
    return rejection;
  };
  const { http, warnings, secure } = await listen({ tls: checkedBy(check) });
  let served = 0;
  http.on("connection", () => served++);
  const client = secure({ ALPNProtocols: ["http/1.1"] });
  await new Promise((resolve) => client.on("error", resolve).on("close", resolve).resume());
  await turns();
  expect([served, warnings]).toEqual([0, []]);
});

test("a failed handshake is logged", async () => {
  const { warnings, plain } = await listen({ tls: RULES });
  plain()
    .on("error", () => {})
    .end(Buffer.of(0x16, 3, 1, 0, 4, 9, 0, 0, 0))
    .resume();
  await expect
    .poll(() => warnings, { interval: 2 })
    .toEqual([
      [
        "rejected connection on client endpoint",
        { "remote-addr": LOOPBACK, "server-name": "", error: expect.any(String) },
      ],
    ]);
});

test.each([
  ["with client CAs", serverRules({ ...identity, ca: authority.cert }), true],
  ["without them", RULES, false],
])(
  "a client's certificate counts as verified only on a port with client CAs: %s",
  async (_, tls, isVerified) => {
    const { secure } = await listen({ tls });
    expect(await ask(secure({ cert: identity.cert, key: identity.key }))).toContain(
      `verified: ${isVerified}`,
    );
  },
);

test("a port without gRPC offers only HTTP/1.1, and hands over such a connection before its first request", async () => {
  const { http, secure } = await listen({ tls: RULES });
  const client = secure({ ALPNProtocols: ["h2", "http/1.1"] });
  await once(http, "connection");
  await ask(client);
  expect(client.alpnProtocol).toBe("http/1.1");
});

test("new rules apply to the next connection of a TLS port", async () => {
  const { listener, secure } = await listen({ tls: RULES });
  listener.setTls(checkedBy(() => "revoked"));
  expect(await ask(secure())).toMatch(/^HTTP\/1.1 401 revoked/);
});

test("a plaintext port ignores new rules, and still accepts bare line feeds", async () => {
  const { listener, plain } = await listen({});
  listener.setTls(RULES);
  expect(await ask(plain(), "GET / HTTP/1.1\nHost: a\n\n")).toMatch(/^HTTP\/1.1 200 OK/);
});

test("a stop closes the connections that have sent nothing", async () => {
  const { listener, plain } = await listen({});
  const silent = plain();
  // Connections are accepted in order.
  await ask(plain());
  await listener.close();
  expect([await text(silent), listener.port]).toEqual(["", 0]);
});

test("a listener that has never listened has the port 0, and can be stopped", async () => {
  const listener = new RpcListener({});
  await listener.close();
  expect(listener.port).toBe(0);
});
