// Reads from the kernel when each kind of socket probes, and how long it outlasts a network outage. The table of
// deployments (test/reliability) drops real packets.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import type { Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { BoundPort } from "#rpc";
import { openSocket } from "../rpc/net/dial.js";
import { keepaliveOf } from "../rpc/testing/kernel-socket.js";
import { startGateway } from "./tcp-gateway.js";

test.runIf(process.platform === "linux").each([
  ["plain", undefined],
  ["TLS", {}],
])("a %s client, the gateway and a member's port probe as etcd does", async (_kind, tls) => {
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
  const expected = { isOn: true, idleSeconds: 30, probingSeconds: 9 * 30 };
  expect(ours.slice(0, 4).map(keepaliveOf)).toMatchObject(Array(4).fill(expected));
});
