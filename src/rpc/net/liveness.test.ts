import { EventEmitter, once } from "node:events";
import { Agent, type ClientRequest, get, type RequestOptions } from "node:http";
import { get as getSecure } from "node:https";
import { createServer, type Socket } from "node:net";
import { duplexPair } from "node:stream";
import { type SecureVersion, TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "#testing";
import { Authority } from "../../../test/e2e/client/certificates.js";
import { type Liveness, livenessOfAll, observeLiveness } from "./liveness.js";

async function listen(onConnection: (socket: Socket) => void): Promise<RequestOptions> {
  const server = createServer((socket) => onConnection(socket.on("error", () => {})));
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { host: "127.0.0.1", port, agent: false };
}

async function judged(request: ClientRequest): Promise<Liveness> {
  const livenessAfter = observeLiveness(request);
  return livenessAfter((await once(request, "error"))[0]);
}

const IDENTITY = await (await Authority.create()).issue({ ips: ["127.0.0.1"] });
const ALERT_EXPIRED = Uint8Array.of(21, 3, 3, 0, 2, 2, 45);

/** Begins the server's handshake, and closes the connection once the client has responded to the certificate. */
function closeAfterCertificate(maxVersion: SecureVersion): (socket: Socket) => void {
  return (socket) => {
    const [inner, outer] = duplexPair();
    new TLSSocket(inner, { ...IDENTITY, isServer: true, maxVersion }).on("error", () => {});
    outer.pipe(socket);
    socket.once("data", (hello) => {
      outer.write(hello);
      socket.once("data", () => socket.destroy());
    });
  };
}

// A TCP proxy in front of a dead member closes without a byte. A member that rejects our certificate sends
// something, and one that is stalled keeps the connection open.
// biome-ignore format: a table, one case a line
test.each<[string, "http" | "https", Liveness, (socket: Socket, expire: () => void) => void]>([
  ["closes the connection", "http", "unknown", (socket) => socket.destroy()],
  ["closes the connection", "https", "unknown", (socket) => socket.resume().end()],
  ["resets the connection", "http", "unknown", (socket) => socket.resetAndDestroy()],
  ["resets the connection", "https", "unknown", (socket) => socket.resetAndDestroy()],
  ["stays silent", "http", "running", (socket, expire) => socket.on("data", expire)],
  ["stays silent", "https", "running", (socket, expire) => socket.on("data", expire)],
  ["speaks another protocol", "http", "running", (socket) => socket.resume().end("SSH-2.0\r\n")],
  ["speaks another protocol", "https", "running", (socket) => socket.resume().end("SSH-2.0\r\n")],
  ["sends a TLS alert", "https", "running", (socket) => socket.resume().end(ALERT_EXPIRED)],
  ["closes after its certificate in TLS 1.2", "https", "running", closeAfterCertificate("TLSv1.2")],
  ["closes after its certificate in TLS 1.3", "https", "running", closeAfterCertificate("TLSv1.3")],
])("a process that %s (%s) is %s", async (_, scheme, liveness, onConnection) => {
  const address = await listen((socket) => onConnection(socket, () => request.destroy(new Error("timeout"))));
  const request = scheme === "http" ? get(address) : getSecure({ ...address, rejectUnauthorized: false });
  expect(await judged(request)).toBe(liveness);
});

test("a process with a certificate of another CA is running", async () => {
  expect(await judged(getSecure(await listen(closeAfterCertificate("TLSv1.3"))))).toBe("running");
});

test("silence on a connection that was kept alive proves nothing", async () => {
  let second: ClientRequest | undefined;
  const address = await listen((socket) =>
    socket.on("data", () => {
      if (second === undefined) socket.write("HTTP/1.1 204 No Content\r\n\r\n");
      else second.destroy(new Error("timeout"));
    }),
  );
  const agent = new Agent({ keepAlive: true });
  get({ ...address, agent }, (response) => response.resume());
  await once(agent, "free");
  second = get({ ...address, agent });
  expect(await judged(second)).toBe("unknown");
});

test("nothing runs at a port that refuses the connection", async () => {
  expect(await judged(get({ host: "127.0.0.1", port: await freePort(), agent: false }))).toBe("absent");
});

const failure = (code: string): Error => Object.assign(new Error(code), { code });
const failures = (...codes: string[]): Error =>
  Object.assign(new AggregateError(codes.map(failure)), { code: codes[0] });

test.each<[string, Error, Liveness]>([
  ["a name that does not exist", failure("ENOTFOUND"), "absent"],
  ["a Unix socket that does not exist", failure("ENOENT"), "absent"],
  ["a broken pipe", failure("EPIPE"), "unknown"],
  ["a DNS server that is down", failure("EAI_AGAIN"), "unknown"],
  ["a missing route", failure("EHOSTUNREACH"), "unknown"],
  ["a reset during the connect", failure("ECONNRESET"), "unknown"],
  ["a certificate file that cannot be used", failure("ERR_SSL_EE_KEY_TOO_SMALL"), "unknown"],
  ["refusals at all addresses", failures("ECONNREFUSED", "ECONNREFUSED"), "absent"],
  ["a refusal and a timeout", failures("ECONNREFUSED", "ETIMEDOUT"), "unknown"],
])("a connection that fails with %s", async (_, error, liveness) => {
  const request = get({
    createConnection: () => {
      throw error;
    },
  });
  expect(await judged(request)).toBe(liveness);
});

test("a member runs if it responds at any of its URLs, and one without URLs is not known to be absent", () => {
  expect(livenessOfAll(["running", "absent", "unknown"])).toBe("running");
  expect(livenessOfAll([])).toBe("unknown");
});

test("a process that has begun a response is running, even on a connection that was kept alive", () => {
  const request = new EventEmitter() as ClientRequest;
  const livenessAfter = observeLiveness(request);
  request.emit("response");
  expect(livenessAfter(new Error("timeout"))).toBe("running");
});
