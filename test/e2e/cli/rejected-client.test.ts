// A client whose certificate one member rejects uses another endpoint, and our etcdctl reports the cause. The
// two members here are separate clusters of one, which is enough to show that.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type EmbeddedMember, have, newMember } from "../../support/index.js";
import { Authority, type Identity } from "../client/certificates.js";
import { runOurs, runReference } from "./in-process.js";

const directory = mkdtempSync(join(tmpdir(), "etcdctl-rejected-"));
let rejecting: EmbeddedMember;
let accepting: EmbeddedMember;

const file = (name: string): string => join(directory, name);

function save(name: string, { cert, key }: Identity): void {
  writeFileSync(file(`${name}.pem`), cert);
  writeFileSync(file(`${name}.key`), key);
}

async function start(trusted: string): Promise<EmbeddedMember> {
  const flags = [`--cert-file=${file("server.pem")}`, `--key-file=${file("server.key")}`];
  const member = await newMember("embedded", [
    ...flags,
    `--trusted-ca-file=${file(`${trusted}.pem`)}`,
  ]).reservePorts();
  const url = `https://${member.endpoint}`;
  return member.start([`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`]);
}

beforeAll(async () => {
  const authority = await Authority.create();
  save("ca", await authority.identity());
  save("other", await (await Authority.create("other")).identity());
  save("server", await authority.issue({ ips: ["127.0.0.1"] }));
  save("client", await authority.issue({}));
  [rejecting, accepting] = await Promise.all([start("other"), start("ca")]);
});

afterAll(async () => {
  await Promise.all([rejecting.destroy(), accepting.destroy()]);
  rmSync(directory, { recursive: true });
});

function put(members: readonly EmbeddedMember[], trusted: string, timeout: string): { args: string[] } {
  const endpoints = members.map((member) => `https://${member.endpoint}`).join();
  const tls = ["--cacert", file(`${trusted}.pem`), "--cert", file("client.pem"), "--key", file("client.key")];
  return { args: ["put", "k", "v", "--endpoints", endpoints, "--command-timeout", timeout, ...tls] };
}

test.for([
  ["our", runOurs],
  ["Go's", runReference],
] as const)("%s etcdctl moves on to a member that accepts it", async ([, run], { skip }) => {
  skip(run === runReference && !have("reference"));
  // Either client may choose its first endpoint at random.
  for (let i = 0; i < 5; i++)
    expect(await run(put([rejecting, accepting], "ca", "60s"))).toMatchObject({ code: 0, stdout: "OK\n" });
});

test("etcdctl reports that the member does not trust the client's CA", async () => {
  const { code, stderr } = await runOurs(put([rejecting], "ca", "3s"));
  expect([code, stderr]).toEqual([1, expect.stringContaining("certificate signed by unknown authority")]);
});

test("etcdctl reports that it does not trust the member's CA", async () => {
  const { code, stderr } = await runOurs(put([accepting], "other", "60s"));
  expect([code, stderr]).toEqual([1, expect.stringContaining("signed by")]);
});
