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
import { runOurs } from "../cli/in-process.js";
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
      await page.getByText("This is unavailable without a quorum.").waitFor();
      await page.getByRole("link", { name: "Members" }).click();
      await page.getByRole("heading", { name: "Needs attention" }).waitFor();
      await page.getByText("1 of 3 members respond · no working quorum was found").waitFor();
      await page.getByRole("button", { name: "Sign out" }).click();
      await page.getByText("You cannot sign in while the cluster has no quorum.").waitFor();
      await lost[0].start();
      await page.getByText("Sign in as a user of the cluster.").waitFor();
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
  "a certificate signs in the user whom it names, also without a quorum, and otherwise a form does",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "etcd-ts-console-"));
    const tls = await writeTlsFiles(folder);
    const cluster = await TestCluster.start(["process", "process", "process"], ["--bcrypt-cost=4"], tls);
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

      // Neither an expired session nor a reload falls back to the certificate.
      await named.getByRole("switch", { name: "Editing" }).check();
      await client.must(AUTH.userChangePassword, { name: "root", password: "root-password" }, { metadata });
      await named.getByText("Your session has expired").waitFor();
      await named.reload();
      await named.getByRole("button", { name: "Use the certificate of test" }).click();
      await named.getByRole("link", { name: "a", exact: true }).waitFor();
      expect(await named.getByRole("switch", { name: "Editing" }).isChecked()).toBe(false);

      const plain = await serveConsole(`--endpoints=http://${endpoint}`);
      onTestFinished(plain.stop);
      const wrong = await open(plain.url);
      await wrong.getByRole("heading", { name: "No member responds" }).waitFor();
      expect(await wrong.locator("#banner").textContent()).toMatch(/expects TLS/);
      expect(await wrong.getByText("quorum").count()).toBe(0);

      await Promise.all(cluster.members.slice(0, 2).map((member) => member.kill()));
      await named.locator("#banner").getByText("The cluster has no leader").waitFor();
      await named.getByRole("link", { name: "a", exact: true }).click();
      await named.getByText("readable").waitFor();
      await cluster.members[2].kill();
      await named.locator("#banner").getByText("No member responds").waitFor();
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

test.runIf(have("chromium"))(
  "etcdctl console shows the clients of all members, and goes on when its only endpoint, the leader, stops",
  async () => {
    const cluster = await TestCluster.start(["process", "process", "process"]);
    onTestFinished(() => cluster.destroy());
    const clients = cluster.members.map(({ endpoint }) => new TestClient(endpoint));
    onTestFinished(() => {
      for (const client of clients) client.close();
    });
    const statuses = await Promise.all(
      clients.map((client) => client.must(rpcpb.Maintenance.method.status, {})),
    );
    const leader = statuses.findIndex(({ header, leader }) => header!.memberId === leader);
    const other = clients[(leader + 1) % 3];
    const served = await serveConsole(`--endpoints=${cluster.members[leader].endpoint}`);
    onTestFinished(served.stop);
    const stranger = await open(served.host);
    await stranger.getByText("This page lacks the secret of etcdctl console").waitFor();

    const page = await open(served.url, "#/clients");
    await page.getByRole("heading", { name: "Member m3" }).waitFor();
    await other.must(KV.put, { key: bytes("/flood/1"), value: bytes("before") });
    const table = page.getByRole("table").filter({ hasText: "/flood/" });
    await table.getByRole("button", { name: "Throttle" }).click();
    await table.getByText(/^etcdctl throttle address --requests=\d+ 127\.0\.0\.1$/).waitFor();

    await page.goto(`http://${served.host}/console/#/keys//flood/1`);
    await page.getByText("before").waitFor();
    await cluster.members[leader].stop();
    await expect
      .poll(() => other.must(KV.put, { key: bytes("/flood/1"), value: bytes("afterwards") }))
      .toBeDefined();
    await page.getByText("afterwards").waitFor();
    await page.getByRole("link", { name: "Members" }).click();
    await page.getByText("2 of 3 members respond").waitFor();
    await other.must(rpcpb.Cluster.method.memberRemove, { ID: statuses[leader].header!.memberId });
    await page.getByText("2 of 2 members respond").waitFor();
    expect(await page.getByText("separate clusters").count()).toBe(0);
    expect(complaints).toEqual([]);
  },
);

test.runIf(have("chromium"))(
  "the command of a full database follows its revision, and makes writes work",
  async () => {
    await using member = await newMember("process", [
      "--enable-console",
      "--quota-backend-bytes=2000000",
    ]).start();
    const client = new TestClient(member.endpoint);
    onTestFinished(() => client.close());
    const put = (key: string) => client.must(KV.put, { key: bytes(key), value: new Uint8Array(200_000) });
    const fill = async () => {
      for (let i = 0; ; i++) await put(`/large/${i}`);
    };
    await expect(fill()).rejects.toThrow("database space exceeded");
    const page = await open(member.endpoint);
    const command = page.locator("[data-alert=EtcdNoSpace] code");
    await command.waitFor();
    const { header } = await client.must(KV.deleteRange, {
      key: bytes("/large/"),
      rangeEnd: bytes("/large0"),
    });
    await command.getByText(`compaction ${header!.revision} `).waitFor();
    const [, ...args] = (await command.textContent())!.split(" ");
    await runOurs({ args: [`--endpoints=${member.endpoint}`, ...args] });
    await put("/again");
    await command.waitFor({ state: "detached" });
  },
);
