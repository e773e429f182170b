import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, test } from "vitest";
import { until } from "#testing";
import { ClusterNetwork } from "./cluster-network.js";

test("a partition also holds a member's messages on a connection that began with another request", async () => {
  const received: string[] = [];
  const member = createServer((socket) => socket.on("data", (chunk) => received.push(chunk.toString())));
  await once(member.listen(0, "127.0.0.1"), "listening");
  const network = new ClusterNetwork();
  await network.add();
  const port = await network.add((member.address() as AddressInfo).port);
  for (const place of [0, 1, 2]) {
    if (place === 2) await network.add();
    network.name(place, BigInt(place + 10));
  }
  const socket = connect(port, "127.0.0.1");
  network.cutOnly((from, to) => from === 0 && to === 1);
  socket.write("GET /version HTTP/1.1\r\n\r\n");
  await expect.poll(() => received.join("")).toContain("GET /version");
  socket.write("POST /raft HTTP/1.1\r\nX-Server-From: a\r\n\r\n");
  // What another member sends behind it arrives; the message is held until the cut ends.
  const other = connect(port, "127.0.0.1");
  other.write("POST /raft HTTP/1.1\r\nX-Server-From: c\r\n\r\n");
  await expect.poll(() => received.join("")).toContain("From: c");
  expect(received.join("")).not.toContain("From: a");
  network.cutOnly(() => false);
  await expect.poll(() => received.join("")).toContain("From: a");
  for (const one of [socket, other]) one.destroy();
  await network.close();
  member.close();
});

test("what a member sends before it closes a connection arrives, however slowly it is read", async () => {
  const bytes = 16 * 1024 * 1024;
  let isClosed = false;
  const member = createServer((socket) => {
    socket.end(Buffer.alloc(bytes)).once("close", () => {
      isClosed = true;
    });
  });
  await once(member.listen(0, "127.0.0.1"), "listening");
  const network = new ClusterNetwork();
  const socket = connect(await network.add((member.address() as AddressInfo).port), "127.0.0.1");
  let received = 0;
  for await (const chunk of socket) {
    if (received === 0) await until(() => isClosed);
    received += chunk.length;
  }
  expect(received).toBe(bytes);
  await network.close();
  member.close();
});
