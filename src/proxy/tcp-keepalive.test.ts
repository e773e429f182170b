// Reads from the kernel how long each kind of socket outlasts a network outage. The table of deployments
// (test/reliability) drops real packets.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import type { Socket } from "node:net";
import koffi from "koffi";
import { expect, onTestFinished, test } from "vitest";
import { BoundPort } from "#rpc";
import { openSocket } from "../rpc/net/dial.js";
import { startGateway } from "./tcp-gateway.js";

function keepaliveOf(socket: Socket) {
  const getsockopt = koffi.load(null).func("int getsockopt(int, int, int, _Out_ int *, _Inout_ int *)");
  const read = (level: number, name: number): number => {
    const value = [0];
    expect(getsockopt(Reflect.get(socket, "_handle").fd, level, name, value, [4])).toBe(0);
    return value[0];
  };
  return { isOn: read(1, 9) === 1, idle: read(6, 4), probing: read(6, 5) * read(6, 6) };
}

test.runIf(process.platform === "linux").each([
  ["plain", undefined],
  ["TLS", {}],
])("a %s client, the gateway and a member's port probe for as long as etcd does", async (_kind, tls) => {
  const port = await BoundPort.bind({ host: "127.0.0.1", port: 0 });
  const gateway = await startGateway({ listenAddress: "127.0.0.1:0", endpoints: [`127.0.0.1:${port.port}`] });
  const sockets = new Set<Socket>();
  const collect = (message: unknown) => sockets.add((message as { socket: Socket }).socket);
  const channels = ["net.client.socket", "net.server.socket"];
  for (const channel of channels) subscribe(channel, collect);
  onTestFinished(async () => {
    for (const channel of channels) unsubscribe(channel, collect);
    client.destroy();
    await Promise.all([gateway.close(), port.close()]);
  });
  const client = openSocket({ address: { host: "127.0.0.1", port: gateway.port }, tls });
  sockets.add(client);
  client.write("x");
  await once(await new Promise<Socket>((resolve) => port.serve(resolve)), "data");
  const ours = [...sockets].filter(({ localPort, remotePort }) =>
    [port.port, gateway.port].some((one) => one === localPort || one === remotePort),
  );
  expect(ours.length).toBeGreaterThanOrEqual(4);
  for (const { isOn, idle, probing } of ours.slice(0, 4).map(keepaliveOf)) {
    expect(isOn).toBe(true);
    expect(probing).toBeGreaterThanOrEqual(9 * 30);
    if (Number.parseInt(process.versions.node, 10) >= 26) expect(idle).toBe(30);
  }
});
