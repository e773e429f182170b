// Compares our peer port's responses to valid and invalid requests with those recorded from etcd 3.5.30.

import { readFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WireWriter } from "#base";
import { encodeMessage, MessageType, RaftMessage } from "#proto";
import { TestMember } from "./testkit.js";

interface Captured {
  readonly case: string;
  readonly status: number;
  readonly headers: readonly string[];
  readonly body: string;
}

interface Question {
  readonly method?: "GET" | "POST";
  readonly path: string;
  /** Headers that differ from those of a proper sender; undefined leaves one out. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly body?: Uint8Array;
}

const SELF = 0x3d2582ed70d99dffn;
const SENDER = 0x76d53ede02474069n;
const REMOVED = 0x7fa87006ed3c8806n;

const HEADERS: Readonly<Record<string, string>> = {
  "X-Server-From": SENDER.toString(16),
  "X-Server-Version": "3.5.30",
  "X-Min-Cluster-Version": "3.0.0",
  "X-Etcd-Cluster-ID": "82dc13abcaaf0745",
  "X-Raft-To": SELF.toString(16),
};

function posted(type: MessageType, from = SENDER, to = SELF): Uint8Array {
  const message = new RaftMessage(type);
  [message.from, message.to] = [from, to];
  const w = new WireWriter(64);
  encodeMessage(w, message);
  return w.finish();
}

function snapshot(type: MessageType): Uint8Array {
  const message = posted(type);
  const head = Buffer.alloc(8);
  head.writeBigUInt64BE(BigInt(message.length));
  return Buffer.concat([head, message]);
}

const raft = (fields: Partial<Question>): Question => ({
  method: "POST",
  path: "/raft",
  body: posted(MessageType.Heartbeat),
  ...fields,
});
const stream = (path: string, headers = {}): Question => ({ path: `/raft/stream/${path}`, headers });

const QUESTIONS: Readonly<Record<string, Question>> = {
  "raft GET": { path: "/raft" },
  "raft wrong cid": raft({ headers: { "X-Etcd-Cluster-ID": "5" } }),
  "raft no headers": raft({
    headers: Object.fromEntries(Object.keys(HEADERS).map((name) => [name, undefined])),
  }),
  "raft version 2.3": raft({ headers: { "X-Server-Version": "2.3.0" } }),
  "raft min too high": raft({ headers: { "X-Min-Cluster-Version": "4.0.0" } }),
  "raft no cid": raft({ headers: { "X-Etcd-Cluster-ID": undefined } }),
  "raft bad pb": raft({ body: Buffer.from("zzzz") }),
  "raft to mismatch": raft({ body: posted(MessageType.Heartbeat, SENDER, 5n) }),
  "raft from removed": raft({ body: posted(MessageType.Heartbeat, REMOVED) }),
  "raft MsgHup from outside (local message)": raft({ body: posted(MessageType.Hup) }),
  "snapshot GET": { path: "/raft/snapshot" },
  "snapshot wrong type": raft({ path: "/raft/snapshot", body: snapshot(MessageType.App) }),
  "snapshot short": raft({ path: "/raft/snapshot", body: snapshot(MessageType.Snap).subarray(0, 20) }),
  "raft unknown sub": { path: "/raft/other" },
  "stream POST": { method: "POST", path: "/raft/stream/msgapp/1" },
  "stream bad path": stream(`other/${SENDER.toString(16)}`),
  "stream bad from": stream("msgapp/zz"),
  "stream removed": stream(`msgapp/${REMOVED.toString(16)}`),
  "stream unknown": stream("msgapp/5"),
  "stream to mismatch": stream(`msgapp/${SENDER.toString(16)}`, { "X-Raft-To": "5" }),
  "stream wrong cid": stream(`msgapp/${SENDER.toString(16)}`, { "X-Etcd-Cluster-ID": "5" }),
  "stream low version": stream(`msgapp/${SENDER.toString(16)}`, { "X-Server-Version": "2.3.0" }),
  "members POST": { method: "POST", path: "/members" },
  "members/": { path: "/members/" },
  "promote GET": { path: "/members/promote/1" },
  "promote bad id": { method: "POST", path: "/members/promote/zz" },
  health: { path: "/health" },
  metrics: { path: "/metrics" },
  root: { path: "/" },
  "hashkv cid": { path: "/members/hashkv", headers: { "X-Etcd-Cluster-ID": "5" } },
  "hashkv POST": { method: "POST", path: "/members/hashkv" },
  "hashkv empty": { path: "/members/hashkv" },
  "leases GET": { path: "/leases" },
  "leases on leader unknown": { method: "POST", path: "/leases", body: Buffer.from("0809", "hex") },
  "leases bad": { method: "POST", path: "/leases", body: Buffer.from("zzzz") },
  "leases other": { path: "/leases/other" },
  "downgrade POST": { method: "POST", path: "/downgrade/enabled" },
  downgrade: { path: "/downgrade/enabled" },
};

const member = new TestMember(SELF, { version: "3.5.30" });

beforeAll(async () => {
  await member.reserve();
  member.host.addresses = [member.address, { id: SENDER, peerUrls: [] }];
  member.host.removed.add(REMOVED);
  await member.start();
});

afterAll(() => member.stop());

function ask({ method = "GET", path, headers = {}, body }: Question): Promise<Omit<Captured, "case">> {
  return new Promise((resolve, reject) => {
    const sent = httpRequest(new URL(path, member.url), { method, agent: false });
    for (const [name, value] of Object.entries({ ...HEADERS, ...headers })) {
      if (value !== undefined) sent.setHeader(name, value);
    }
    if (body !== undefined) sent.setHeader("Content-Length", body.length);
    sent.on("error", reject);
    sent.once("response", async (response) => {
      let text = "";
      for await (const chunk of response) text += chunk;
      const names = Object.entries(response.headers).map(([name, value]) => `${name}: ${value}`);
      resolve({ status: response.statusCode ?? 0, headers: names, body: text.trimEnd() });
    });
    sent.end(body);
  });
}

const captured: Captured[] = JSON.parse(
  readFileSync(join(import.meta.dirname, "testdata/http-answers.json"), "utf8"),
);

for (const [name, question] of Object.entries(QUESTIONS)) {
  test(name, async () => {
    const expected = captured.find((answer) => answer.case === name);
    const answer = await ask(question);
    expect([answer.status, answer.body]).toEqual([expected?.status, expected?.body]);
    for (const header of expected?.headers ?? []) {
      const [key, value] = header.split(": ");
      if (key !== "Transfer-Encoding") expect(answer.headers).toContain(`${key.toLowerCase()}: ${value}`);
    }
  });
}
