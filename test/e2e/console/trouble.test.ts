// Tests the console when it cannot read everything: without a quorum, and with a client certificate.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { rpcpb, standbyAddRequest } from "#proto";
import { writeTlsFiles } from "../../ecosystem/applications/tls-files.js";
import {
  have,
  initialClusterOf,
  newMember,
  newPlaces,
  TestClient,
  TestCluster,
} from "../../support/index.js";
import { complaints, open, signIn } from "./browser.js";
import { serveConsole } from "./served.js";

const KV = rpcpb.KV.method;
const AUTH = rpcpb.Auth.method;

const bytes = (text: string): Uint8Array => Buffer.from(text);

/** Adds root, keys below /open/ and /secret/, and a user who may read the former. */
async function addUsers(client: TestClient, reader: string): Promise<void> {
  for (const name of ["root", reader]) {
    await client.must(AUTH.userAdd, { name, password: `${name}-password` });
    await client.must(AUTH.roleAdd, { name });
    await client.must(AUTH.userGrantRole, { user: name, role: name });
  }
  const perm = { permType: 0, key: bytes("/open/"), rangeEnd: bytes("/open0") };
  await client.must(AUTH.roleGrantPermission, { name: reader, perm });
  await client.must(KV.put, { key: bytes("/open/a"), value: bytes("readable") });
  await client.must(KV.put, { key: bytes("/secret/b"), value: bytes("hidden") });
  await client.must(AUTH.authEnable, {});
}

test.runIf(have("chromium"))(
  "the last member shows its data, even to a user with few permissions",
  async () => {
    const cluster = await TestCluster.start(
      ["process", "process", "process"],
      ["--enable-console", "--bcrypt-cost=4"],
    );
    const [survivor, ...lost] = cluster.members;
    const client = new TestClient(survivor.endpoint);
    try {
      await addUsers(client, "reader");
      const page = await open(survivor.endpoint, "#/keys");
      await signIn(page, "reader");
      await page.getByRole("button", { name: "/open/ 1" }).waitFor();
      await Promise.all(lost.map((member) => member.kill()));
      await page.getByText("The cluster has no leader").waitFor();
      await page.reload();
      await page.getByRole("link", { name: "a", exact: true }).click();
      await page.getByText("readable").waitFor();
      await page.getByText("etcdctl get --consistency=s /open/a").waitFor();
      await page.getByRole("link", { name: "Users" }).click();
      await page.getByRole("heading", { name: "Unavailable without quorum" }).waitFor();
      await page.getByRole("link", { name: "Members" }).click();
      await page.getByRole("heading", { name: "Needs attention" }).waitFor();
      await page.getByText("1 of 3 members respond · no working quorum was found").waitFor();
      expect(complaints).toEqual([]);
    } finally {
      client.close();
      await cluster.destroy();
    }
  },
);

test.runIf(have("chromium"))(
  "a frozen member is not shown as healthy, not even by the page that it serves",
  async () => {
    const cluster = await TestCluster.start(["process", "process", "process"], ["--enable-console"]);
    const [serving, other] = cluster.members;
    try {
      const page = await open(serving.endpoint);
      await page.getByRole("heading", { name: "Healthy" }).waitFor();
      process.kill(other.pid, "SIGSTOP");
      await page.getByRole("row", { name: /^m2 no response/ }).waitFor();
      expect(await page.getByRole("heading", { name: "Healthy" }).count()).toBe(0);
      process.kill(serving.pid, "SIGSTOP");
      await page.getByRole("heading", { name: "Unknown" }).waitFor();
      expect(complaints).toEqual([]);
    } finally {
      for (const { pid } of [serving, other]) if (pid !== 0) process.kill(pid, "SIGCONT");
      await cluster.destroy();
    }
  },
);

test.runIf(have("chromium"))(
  "a certificate signs in the user whom it names, and otherwise a form does",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "etcd-ts-console-"));
    const tls = await writeTlsFiles(folder);
    const cluster = await TestCluster.start(["process"], ["--bcrypt-cost=4"], tls);
    const [{ endpoint }] = cluster.members;
    const client = new TestClient(endpoint, cluster.tls);
    const files = [`--cacert=${tls.ca}`, `--cert=${tls.cert}`, `--key=${tls.key}`];
    const served = await serveConsole(`--endpoints=https://${endpoint}`, ...files);
    try {
      await addUsers(client, "reader");
      const page = await open(served.url, "#/keys");
      await page
        .getByText("The client certificate's common name, test, is not a user of the cluster.")
        .waitFor();
      await signIn(page, "root");
      await page.getByRole("button", { name: "/secret/ 1" }).waitFor();

      const { token } = await client.must(AUTH.authenticate, { name: "root", password: "root-password" });
      const metadata = { token };
      await client.must(
        AUTH.userAdd,
        { name: "test", password: "", options: { noPassword: true } },
        { metadata },
      );
      await client.must(AUTH.userGrantRole, { user: "test", role: "reader" }, { metadata });
      const named = await open(served.url, "#/keys");
      await named.getByRole("link", { name: "a", exact: true }).waitFor();
      expect(await named.getByText("/secret/").count()).toBe(0);
      await named.getByRole("button", { name: "Change user" }).click();
      await signIn(named, "root");
      await named.getByRole("button", { name: "/secret/ 1" }).waitFor();
      expect(complaints).toEqual([]);
    } finally {
      served.stop();
      client.close();
      await cluster.destroy();
      rmSync(folder, { recursive: true });
    }
  },
);

test.runIf(have("chromium"))(
  "a standby is shown as one, with its lag in seconds, also while it is down",
  async () => {
    const places = await newPlaces(["m1", "s1"]);
    const alone = { ...places[0], initialCluster: initialClusterOf(places.slice(0, 1)) };
    await using voter = await newMember("process", ["--enable-console"], undefined, alone).start();
    await using standby = newMember("process", [], undefined, { ...places[1], state: "existing" });
    const client = new TestClient(voter.endpoint);
    onTestFinished(() => client.close());
    await client.must(rpcpb.Cluster.method.memberAdd, standbyAddRequest([standby.peerUrl]));
    await standby.start();
    const page = await open(voter.endpoint);
    await page.getByRole("row", { name: /^m1 leader \w+ etcd-ts \d+\.\d+\.\d+ 0 entries/ }).waitFor();
    await page.getByRole("row", { name: /^s1 standby \w+ etcd-ts \S+ 0 s / }).waitFor();
    await page.getByText("1 of 1 member responds · the cluster tolerates no further failure").waitFor();
    await standby.stop();
    await client.must(KV.put, { key: bytes("k"), value: bytes("v") });
    await page.getByRole("row", { name: /^s1 standby no response \w+ etcd-ts \S+ [1-9][\d.]* s / }).waitFor();
  },
);
