// Tests mTLS between members.

import type { TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import { MessageType, RaftMessage } from "#proto";
import { until } from "#testing";
import { Authority, serverRules } from "../../test/e2e/client/certificates.js";
import { PeerHttpClient } from "./http-client.js";
import { connected, startMembers, TestMember } from "./testkit.js";

test("both sides present certificates, renewed ones are used, and others are rejected", async () => {
  const authority = await Authority.create();
  const [first, second, foreign] = [
    await authority.issue({ ips: ["127.0.0.1"] }),
    await authority.issue({ ips: ["127.0.0.1"] }),
    await (await Authority.create()).issue({ ips: ["127.0.0.1"] }),
  ];
  const ca = authority.cert;
  let shown = first;
  const seen = new Set<string>();
  const members = await startMembers(2, {
    tls: { client: () => ({ ...shown, ca }), server: serverRules({ ...first, ca }) },
    onRequest: ({ socket }) => seen.add((socket as TLSSocket).getPeerCertificate().serialNumber),
  });
  await connected(members);
  expect(seen.size).toBe(1);

  shown = second;
  const [one, two] = members;
  await two.stop();
  await two.start();
  await connected(members);
  expect([...seen]).toEqual([expect.any(String), expect.any(String)]);

  const server = serverRules({ ...foreign, ca });
  const stranger = new TestMember(3n, { tls: { client: () => ({ ...foreign, ca }), server } });
  await stranger.reserve();
  stranger.host.addresses = [one.address, two.address, stranger.address];
  await stranger.start();
  const message = new RaftMessage(MessageType.Heartbeat);
  [message.from, message.to] = [3n, 1n];
  stranger.peers.send([message]);
  await until(() => stranger.host.unreachable.includes(1n));
  expect(one.host.received).toEqual([]);
  // The log of the one that is shut out has this text.
  const client = new PeerHttpClient(() => ({ ...foreign, ca }));
  const probe = { method: "GET", path: "/raft/probing", silenceMs: 10_000 } as const;
  const response = await client.exchange(one.address.peerUrls[0], probe, new Uint8Array(0));
  expect([response.status, response.text]).toEqual([401, expect.stringContaining("certificate")]);
  client.close();
  for (const member of [...members, stranger]) await member.stop();
});
