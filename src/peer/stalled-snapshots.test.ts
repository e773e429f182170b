// Tests that a database snapshot on a hung connection is aborted soon, so that it does not block the next
// one.

import { connect, createServer, type Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { until } from "#testing";
import { snapshotOf, startMembers, type TestMember } from "./testkit.js";

vi.mock("./limits.js", async (original) => ({
  ...(await original<typeof import("./limits.js")>()),
  SNAPSHOT_SILENCE_MS: 1000,
}));

let members: TestMember[] = [];

afterEach(async () => {
  for (const member of members) await member.stop();
});

async function* bytes(count: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < count; at += 100_000) yield Buffer.alloc(100_000);
}

test.each([
  ["small, so that it waits in the kernel", 100_000],
  ["large", 50_000_000],
])("a snapshot that is not being read is aborted, and the next one arrives: %s", async (_, size) => {
  members = await startMembers(2);
  const [one, two] = members;
  const taken: Socket[] = [];
  const hole = createServer((socket) => void taken.push(socket.on("error", () => {}).pause()));
  await new Promise<void>((resolve) => hole.listen(0, "127.0.0.1", resolve));
  const address = hole.address() as { port: number };
  const url = two.address.peerUrls[0];
  one.host.addresses = [one.address, { id: two.id, peerUrls: [`http://127.0.0.1:${address.port}`] }];
  one.peers.updateMembers();
  one.peers.sendSnapshot(snapshotOf(two.id, one.id, bytes(size)));
  await until(() => one.host.snapshotsSent.length === 1);
  one.host.addresses = [one.address, { id: two.id, peerUrls: [url] }];
  one.peers.updateMembers();
  one.peers.sendSnapshot(snapshotOf(two.id, one.id, bytes(100_000)));
  await until(() => one.host.snapshotsSent.length === 2);
  expect(one.host.snapshotsSent).toEqual([
    [two.id, false],
    [two.id, true],
  ]);
  for (const socket of taken) socket.destroy();
  hole.close();
});

test("a sender that is partitioned during a transfer releases its slot", async () => {
  members = await startMembers(1);
  const socket = connect(members[0].port, "127.0.0.1");
  socket.write("POST /raft/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\nbegun");
  await new Promise((resolve) =>
    socket
      .on("close", resolve)
      .on("error", () => {})
      .resume(),
  );
  expect(members[0].host.snapshots).toEqual([]);
});
