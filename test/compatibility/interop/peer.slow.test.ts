// Runs `#peer` in a cluster with Go members: following, voting, leading, and database snapshots in both
// directions.

import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { SILENT } from "#base";
import { bootstrapContext, clusterIdOf, initialMembers } from "#cluster";
import { Ask, type MembersResponse, PeerHttpClient } from "#peer";
import { MessageType } from "#proto";
import { until } from "#testing";
import { Authority } from "../../e2e/client/certificates.js";
import { freePort, have, newMember, referenceRelease, type Target } from "../../support/index.js";
import { PeerMember, type PeerMemberOptions } from "./peer-member.js";
import { Etcdctl } from "./tool.js";

const hasReference = have("reference");
const CATCHUP_FLAG = `--${referenceRelease() === "3.5" ? "experimental-" : ""}snapshot-catchup-entries`;
const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();
const urlOf = (port: number, scheme = "http"): string => `${scheme}://127.0.0.1:${port}`;

let members: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  await Promise.all(members.map((member) => member.stop()));
  members = [];
});

/** A member of the reference with a peer port of our choice. */
function reference(name: string, url: string, cluster: string, flags: readonly string[] = []): Target {
  const member = newMember("reference", [
    ...["--name", name, "--initial-cluster", cluster],
    ...["--listen-peer-urls", url, "--initial-advertise-peer-urls", url],
    ...flags,
  ]);
  members.push({ stop: () => member.destroy() });
  return member;
}

/** A new cluster: what `--initial-cluster` says, and its members with our own among them. */
function clusterOf(urls: Readonly<Record<string, string>>, tls?: PeerMemberOptions["tls"]) {
  const listed = new Map(Object.entries(urls).map(([name, url]) => [name, [url]]));
  const first = initialMembers(listed, "etcd-cluster", sha1);
  if (!first.ok) throw new Error(first.error);
  const ids = first.value.map(({ id }) => id);
  const ours = new PeerMember({
    id: first.value.find(({ name }) => name === "ours")!.id,
    clusterId: clusterIdOf(ids, sha1),
    port: Number(new URL(urls["ours"]).port),
    members: first.value,
    bootstrap: first.value.map((member) => ({ id: member.id, context: bootstrapContext(member) })),
    tls,
  });
  members.push(ours);
  const text = Object.entries(urls).map(([name, url]) => `${name}=${url}`);
  return { text: text.join(), first: first.value, ours };
}

/** The id in what `member add` prints. */
function idIn(text: string): bigint {
  return BigInt(`0x${/Member\s+([0-9a-f]+)/.exec(text)?.[1]}`);
}

/** The id of a started member in the JSON of `/members`. */
function idOf(name: string, json: string): bigint {
  return BigInt(new RegExp(`"id":(\\d+),"peerURLs":\\[[^\\]]*\\],"name":"${name}"`).exec(json)?.[1] ?? 0);
}

async function membersAt(url: string): Promise<MembersResponse> {
  const client = new PeerHttpClient();
  const answer = await new Ask(client, SILENT).members([url]);
  client.close();
  if (!answer.ok) throw new Error(answer.error.message);
  return answer.value;
}

describe.runIf(hasReference)("with the reference etcd", () => {
  test("our member, as one of three, follows, forwards, counts for the quorum, leads, hands over and is removed", async () => {
    const urls = { m1: urlOf(await freePort()), m2: urlOf(await freePort()), ours: urlOf(await freePort()) };
    const { text, first, ours } = clusterOf(urls);
    const [m1, m2] = [reference("m1", urls.m1, text), reference("m2", urls.m2, text)];
    await Promise.all([ours.start(), m1.start(), m2.start()]);
    const ctl = new Etcdctl(m1.endpoint);

    await ctl.out(["put", "by", "etcdctl"]);
    await until(() => ours.hasCommitted("etcdctl"));

    ours.put(1n, "forwarded", "put");
    await until(() => ours.hasCommitted("forwarded"));
    ours.read(Buffer.from("12345678"));
    await until(() => ours.reads.length > 0);
    const leader = first.find((member) => member.id === ours.node.leader)!;
    const leaderCtl = new Etcdctl((leader.name === "m1" ? m1 : m2).endpoint);
    await leaderCtl.out(["move-leader", ours.id.toString(16)]);
    expect(ours.node.isLeader).toBe(true);
    expect([...ours.kinds]).toContain(MessageType.TimeoutNow);
    expect(await ctl.out(["get", "forwarded", "--print-value-only"])).toBe("put\n");

    await m2.stop();
    await ctl.out(["put", "quorum", "of two"]);
    expect(ours.hasCommitted("quorum")).toBe(true);
    await m2.start();
    const ctl2 = new Etcdctl(m2.endpoint);
    expect(await ctl2.out(["get", "quorum", "--print-value-only"])).toBe("of two\n");

    ours.node.transferLeader(first.find((member) => member.name === "m1")!.id);
    ours.work();
    await until(() => !ours.node.isLeader && ours.node.leader !== 0n);
    await ctl.out(["put", "after", "the transfer"]);
    await until(() => ours.hasCommitted("the transfer"));

    // The reference rejects this until it has been connected to m2 for five seconds.
    await until(async () => {
      return (await ctl.run(["member", "remove", ours.id.toString(16)])).code === 0;
    });
    await until(() => ours.wasRemoved);
  });

  test("our member receives a snapshot from the reference, leads, and sends a snapshot to a new Go member", async () => {
    const ports = { m1: await freePort(), ours: await freePort(), m3: await freePort() };
    const m1 = reference("m1", urlOf(ports.m1), `m1=${urlOf(ports.m1)}`, [
      ...["--snapshot-count", "20", CATCHUP_FLAG, "5"],
    ]);
    await m1.start();
    const ctl = new Etcdctl(m1.endpoint);
    for (let i = 0; i < 40; i++) await ctl.out(["put", `key-${i}`, "value"]);

    // The image has to know its receiver as a member, so the last one is added first.
    const m3Id = idIn(await ctl.out(["member", "add", "m3", "--learner", `--peer-urls=${urlOf(ports.m3)}`]));
    const id = idIn(await ctl.out(["member", "add", "ours", `--peer-urls=${urlOf(ports.ours)}`]));
    const known = await membersAt(urlOf(ports.m1));
    const ours = new PeerMember({
      id,
      clusterId: known.clusterId,
      port: ports.ours,
      members: [
        { id: idOf("m1", known.json), peerUrls: [urlOf(ports.m1)] },
        { id: m3Id, peerUrls: [urlOf(ports.m3)] },
      ],
    });
    members.push(ours);
    ours.json = known.json;
    await ours.start();
    await until(() => ours.node.confState().voters.length === 2);
    expect(ours.image?.bytes.length).toBeGreaterThan(0);
    await until(async () => {
      return (await ctl.run(["move-leader", id.toString(16)])).code === 0;
    });
    expect(ours.node.isLeader).toBe(true);

    const cluster = `m1=${urlOf(ports.m1)},ours=${urlOf(ports.ours)},m3=${urlOf(ports.m3)}`;
    const m3 = reference("m3", urlOf(ports.m3), cluster, ["--initial-cluster-state", "existing"]);
    await m3.start();
    // Raft sends the snapshot again if the member rejects an append while it is still installing the first.
    expect(ours.snapshotsSent).toBeGreaterThan(0);
    await ctl.out(["member", "promote", m3Id.toString(16)]);
    expect(ours.node.confState().voters).toContain(m3Id);
    const ctl3 = new Etcdctl(m3.endpoint);
    expect(await ctl3.out(["get", "key-39", "--print-value-only"])).toBe("value\n");
    const hashes = await ctl.out([
      ...["endpoint", "hashkv", "--endpoints", `${m1.endpoint},${m3.endpoint}`, "--write-out", "json"],
    ]);
    const [one, three] = JSON.parse(hashes).map((row: { HashKV: { hash: number } }) => row.HashKV.hash);
    expect(three).toBe(one);
  });

  test("our member communicates over mTLS", async () => {
    const authority = await Authority.create();
    const identity = await authority.issue({ ips: ["127.0.0.1"] });
    const dir = mkdtempSync(join(tmpdir(), "peer-tls-"));
    members.push({ stop: async () => rmSync(dir, { recursive: true }) });
    const files = { ...identity, ca: authority.cert };
    for (const [name, pem] of Object.entries(files)) writeFileSync(join(dir, name), pem);
    const urls = { m1: urlOf(await freePort(), "https"), ours: urlOf(await freePort(), "https") };
    const { text, ours } = clusterOf(urls, files);
    const m1 = reference("m1", urls.m1, text, [
      ...["--peer-cert-file", join(dir, "cert"), "--peer-key-file", join(dir, "key")],
      ...["--peer-trusted-ca-file", join(dir, "ca"), "--peer-client-cert-auth"],
    ]);
    await Promise.all([ours.start(), m1.start()]);
    await new Etcdctl(m1.endpoint).out(["put", "over", "TLS"]);
    expect(ours.hasCommitted("TLS")).toBe(true);
    const streams = [...ours.peers.statistics().values()].map((counters) => counters.openStreams);
    expect(streams).toEqual([4]);
  });
});
