import { EventEmitter, once } from "node:events";
import { Agent, type ClientRequest, get, type RequestOptions } from "node:http";
import { createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "#testing";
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

test.each<[string, (socket: Socket) => void]>([
  ["closes the connection", (socket) => socket.destroy()],
  ["resets the connection", (socket) => socket.resetAndDestroy()],
  ["speaks another protocol", (socket) => socket.end("SSH-2.0\r\n").resume()],
])("a process that %s is running", async (_, onConnection) => {
  expect(await judged(get(await listen(onConnection)))).toBe("running");
});

test("a process that accepts the connection and stays silent is running", async () => {
  const request: ClientRequest = get(
    await listen((socket) => socket.on("data", () => request.destroy(new Error("timeout")))),
  );
  expect(await judged(request)).toBe("running");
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
  ["a broken pipe", failure("EPIPE"), "running"],
  ["a DNS server that is down", failure("EAI_AGAIN"), "unknown"],
  ["a missing route", failure("EHOSTUNREACH"), "unknown"],
  ["a reset during the connect", failure("ECONNRESET"), "running"],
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
