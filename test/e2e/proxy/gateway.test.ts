// The TCP gateway: choice of endpoints, failures, half-closed connections, and a client of a member behind
// it.

import { createConnection, createServer, type Server, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { SILENT } from "#base";
import { Client, discoverEndpoints } from "#client";
import { Etcd } from "#embed";
import { discoveredMembers, type Gateway, type GatewayOptions, startGateway } from "#proxy";
import { until } from "#testing";
import { MemberCheck } from "../../../src/proxy/member-check.js";
import { freePort } from "../../support/ports.js";

const servers: Server[] = [];
const gateways: Gateway[] = [];

afterEach(async () => {
  for (const gateway of gateways.splice(0)) await gateway.close();
  for (const server of servers.splice(0)) server.close();
});

/** A server that answers the whole request, after its end, with its name in front. */
async function echo(name: string, port = 0): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let text = "";
    socket.on("data", (chunk) => {
      text += chunk;
    });
    socket.on("end", () => socket.end(`${name}:${text}`));
    socket.on("error", () => {});
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  return (server.address() as { port: number }).port;
}

async function start(ports: readonly number[], options: GatewayOptions = {}): Promise<Gateway> {
  const endpoints = ports.map((port) => `http://127.0.0.1:${port}`);
  const gateway = await startGateway({ listenAddress: "127.0.0.1:0", endpoints, ...options });
  gateways.push(gateway);
  return gateway;
}

/** Sends `text`, ends its half of the connection, and returns what arrives until the other half ends. */
function ask({ port }: Gateway, text: string): Promise<string> {
  return new Promise((resolve) => {
    const socket: Socket = createConnection({ port, host: "127.0.0.1", allowHalfOpen: true });
    let answer = "";
    socket.on("data", (chunk) => {
      answer += chunk;
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(answer));
    socket.on("end", () => socket.end());
    socket.end(text);
  });
}

test("rotates over the endpoints, and skips one that refuses connections until it accepts again", async () => {
  const late = await freePort();
  const gateway = await start([await echo("a"), late, await echo("b")]);
  const answers = new Set<string>();
  for (let i = 0; i < 6; i++) answers.add(await ask(gateway, "x"));
  expect([...answers].sort()).toEqual(["a:x", "b:x"]);
  await echo("late", late);
  await until(async () => (await ask(gateway, "x")) === "late:x");
});

test("serves at once when one endpoint is back after all have refused connections", async () => {
  const lines: unknown[] = [];
  const log = (text: string, fields: object | undefined): void => void lines.push({ text, ...fields });
  const [first, second] = [await freePort(), await freePort()];
  const gateway = await start([first, second], { logger: { ...SILENT, warn: log } });
  for (let i = 0; i < 2; i++) expect(await ask(gateway, "x")).toBe("");
  await echo("back", second);
  for (let i = 0; i < 2; i++) expect(await ask(gateway, "x")).toBe("back:x");
  expect(lines).toMatchObject(
    [first, second].map((port) => ({ text: "deactivated endpoint", address: `127.0.0.1:${port}` })),
  );
});

test("starts although the name of one endpoint does not resolve", async () => {
  const port = await freePort();
  // No resolver is asked for a name with an empty label.
  const endpoints = [`gone..invalid:${port}`, `127.0.0.1:${await echo("a")}`];
  expect(await ask(await start([], { listenAddress: `127.0.0.1:${port}`, endpoints }), "x")).toBe("a:x");
});

test("closes a connection that no endpoint accepts", async () => {
  expect(await ask(await start([await freePort()]), "x")).toBe("");
});

test("skips an endpoint with an invalid port", async () => {
  const gateway = await start([99_999, await echo("a")]);
  for (let i = 0; i < 3; i++) expect(await ask(gateway, "x")).toBe("a:x");
  expect(await new MemberCheck({ host: "127.0.0.1", port: 99_999 }, false).health()).toBe("down");
});

test("forwards large amounts of data", async () => {
  const text = "0123456789".repeat(500_000);
  expect(await ask(await start([await echo("a")]), text)).toBe(`a:${text}`);
});

test("rejects endpoints that it cannot use", async () => {
  await expect(startGateway({ endpoints: ["nonsense"] })).rejects.toThrow(
    'error parsing endpoint "nonsense"',
  );
  await expect(startGateway({ endpoints: [] })).rejects.toThrow("no endpoints found");
  const port = await freePort();
  const itself = startGateway({ listenAddress: `127.0.0.1:${port}`, endpoints: [`localhost:${port}`] });
  await expect(itself).rejects.toThrow("should not resolve to the gateway listen addr");
});

test("finds endpoints in DNS", async () => {
  const records: Record<string, { name: string; port: number; priority: number; weight: number }[]> = {
    "_etcd-client-blue._tcp.example.org": [{ name: "m1.example.org.", port: 2379, priority: 1, weight: 5 }],
  };
  const lookup = async (name: string): Promise<(typeof records)[string]> => {
    if (records[name] === undefined)
      throw Object.assign(new Error(`querySrv ENOTFOUND ${name}`), { code: "ENOTFOUND" });
    return records[name];
  };
  expect(await discoverEndpoints("example.org", { serviceName: "blue", lookup })).toEqual([
    { scheme: "http", host: "m1.example.org", port: 2379, priority: 1, weight: 5 },
  ]);
  const short = { serviceName: "blue", lookup, resolverConfig: "search corp.test example.org\n" };
  records["_etcd-client-blue._tcp.c.example.org"] = records["_etcd-client-blue._tcp.example.org"];
  expect(await discoverEndpoints("c", short)).toMatchObject([{ host: "m1.example.org" }]);
  await expect(discoverEndpoints("example.org", { lookup })).rejects.toThrow(
    "no etcd endpoints for example.org",
  );
});

test("logs why a discovered member is left out, unless the discovery is insecure", async () => {
  const lines: unknown[] = [];
  const logger = { ...SILENT, warn: (text: string, fields?: object) => void lines.push({ text, ...fields }) };
  const record = { host: "127.0.0.1", port: await freePort(), priority: 0, weight: 0 };
  const found = (["https", "http"] as const).map((scheme) => ({ scheme, ...record }));
  const discover = async () => found;
  const discoverySrv = "example.org";
  expect(await discoveredMembers({ discoverySrv, insecureDiscovery: true }, logger, discover)).toEqual(found);
  expect(await discoveredMembers({ discoverySrv }, logger, discover)).toBe(undefined);
  expect(lines).toMatchObject([
    { endpoint: `https://127.0.0.1:${record.port}`, error: expect.stringContaining("ECONNREFUSED") },
    { endpoint: `http://127.0.0.1:${record.port}`, error: "it has no TLS" },
    { text: expect.stringContaining("--endpoints is used") },
  ]);
});

test("clients of a partitioned member move to one that can serve", async () => {
  const cluster = await Etcd.cluster(3, { memory: true });
  const gateway = await start(cluster.endpoints.map((endpoint) => Number(new URL(endpoint).port)));
  const clients = Array.from({ length: 3 }, () => new Client({ endpoints: [`127.0.0.1:${gateway.port}`] }));
  // Each has a connection to another member.
  for (const client of clients) await client.kv.put("a", "b");
  const leader = await cluster.leader();
  cluster.partition([leader]);
  await cluster.leader();
  for (const client of clients) {
    const put = (): Promise<boolean> =>
      client.kv.put("a", "c", { timeoutMs: 1000 }).then(
        () => true,
        () => false,
      );
    await until(put);
    expect(await put()).toBe(true);
    client.close();
  }
  await gateway.close();
  gateways.splice(gateways.indexOf(gateway), 1);
  await cluster.stop();
});
