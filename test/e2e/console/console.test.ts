// Tests each page of the console in a real browser, with authentication enabled and through `etcdctl
// console`. Tests wait for what the page shows, up to playwright's timeout.

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { rpcpb } from "#proto";
import { have, newMember, ownBin, type Target, TestClient } from "../../support/index.js";
import { complaints, open, signIn, storedValue } from "./browser.js";
import { serveConsole } from "./served.js";

const KV = rpcpb.KV.method;
const AUTH = rpcpb.Auth.method;
const MARKUP = "<img src=x onerror=document.title='broken'>";

const bytes = (text: string): Uint8Array => Buffer.from(text);

describe.runIf(have("chromium"))("without users", () => {
  let member: Target;
  let client: TestClient;

  const put = (key: string, value: string | Uint8Array, lease = 0n) =>
    client.must(KV.put, { key: bytes(key), value: typeof value === "string" ? bytes(value) : value, lease });

  beforeAll(async () => {
    member = newMember("process", [
      "--enable-console",
      `--prefix-quotas=/app/${MARKUP}=1kB`,
      "--auto-compaction-retention=1h",
    ]);
    await member.start();
    client = new TestClient(member.endpoint);
    await put("/app/config.json", '{"size":1}');
    await put("/app/config.json", '{"size":12345678901234567890}');
    await put("/app/data", Uint8Array.of(0, 1, 255));
    await put(`/app/${MARKUP}`, MARKUP);
    for (let i = 0; i < 150; i++) await put(`/many/${String(i).padStart(3, "0")}`, "");
  });
  afterAll(async () => {
    client?.close();
    await member?.destroy();
  });

  test("the members are shown with their state and plots", async () => {
    const page = await open(member.endpoint);
    await page.getByRole("heading", { name: "Healthy" }).waitFor();
    await page.getByRole("row", { name: /default leader [0-9a-f]+ etcd-ts \d\S* 0 entries / }).waitFor();
    expect(await page.locator(".plot canvas").count()).toBe(4);
    const { header } = await client.must(rpcpb.Maintenance.method.status, {});
    await page.getByText(`cluster ${header!.clusterId.toString(16)} at `).waitFor();
    await page.getByRole("cell", { name: header!.memberId.toString(16) }).waitFor();
    await page.getByText("no scheduled backups").waitFor();
    expect(complaints).toEqual([]);
  });

  test("the clients are shown with their activity", async () => {
    await put("/queue/mail/1", "");
    const page = await open(member.endpoint, "#/clients");
    await page.getByRole("heading", { name: "Member default" }).waitFor();
    await put("/queue/mail/2", "");
    await page.getByRole("row", { name: /127\.0\.0\.1/ }).waitFor();
    await page.getByRole("row", { name: /Put \/queue\/mail\// }).waitFor();
    await page.getByRole("row", { name: MARKUP }).getByRole("cell", { name: "1.0 kB" }).waitFor();
    expect(complaints).toEqual([]);
  });

  test("keys are shown in folders and pages, with formatted values and their history", async () => {
    const page = await open(member.endpoint, "#/keys");
    await page.getByRole("button", { name: "/many/ 150" }).click();
    await page.getByRole("link", { name: "059", exact: true }).waitFor();
    expect(await page.getByRole("link", { name: "060", exact: true }).count()).toBe(0);
    await page.getByRole("button", { name: "More…" }).click();
    await page.getByRole("link", { name: "060", exact: true }).waitFor();
    await page.getByRole("button", { name: "/app/ 3" }).press("ArrowRight");
    await page.getByRole("link", { name: "data" }).click();
    await page.getByText("00 01 ff").waitFor();
    await page.getByRole("link", { name: "config.json" }).click();
    await page.getByText('"size": 12345678901234567890').waitFor();
    await page.getByRole("button", { name: "Show history" }).click();
    await page.locator(".cm-merge-a .cm-changedLine").getByText('"size": 1', { exact: true }).waitFor();
    expect(complaints).toEqual([]);
  });

  test("a key far down the list is shown where it was clicked, and a prefix without a slash opens its keys", async () => {
    const page = await open(member.endpoint, "#/keys");
    await page.getByRole("button", { name: "/many/ 150" }).click();
    await page.getByRole("link", { name: "059", exact: true }).click();
    const title = page.getByRole("heading", { name: "/many/059" });
    await title.waitFor();
    expect((await title.boundingBox())!.y).toBeGreaterThanOrEqual(0);
    await page.getByRole("textbox", { name: "Open" }).fill("/many/14");
    await page.getByRole("button", { name: "Open" }).click();
    await page.getByRole("link", { name: "Keys with this prefix" }).click();
    await page.locator(".detail").getByRole("link", { name: "9", exact: true }).waitFor();
  });

  test("a deleted key is shown at an earlier revision, with the equivalent command", async () => {
    await put("/gone", "it was here");
    const { header } = await client.must(KV.deleteRange, { key: bytes("/gone") });
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent("/gone")}`);
    await page.getByText("There is no such key.").waitFor();
    const revision = String(header!.revision - 1n);
    await page.getByLabel("View at revision").fill(revision);
    await page.getByRole("button", { name: "Show" }).click();
    await page.getByText("it was here").waitFor();
    await page.getByText(`etcdctl get --rev=${revision} /gone`).waitFor();
  });

  test("keys can be searched by substring, and sizes are shown by folder", async () => {
    const page = await open(member.endpoint, "#/keys");
    await page.getByRole("textbox", { name: "Search in key names" }).fill("CONFIG");
    await page.getByRole("button", { name: "Find" }).click();
    await page.getByText("Found 1 key.").waitFor();
    expect(await page.locator(".found li").allTextContents()).toEqual(["/app/config.json"]);
    await page.getByRole("textbox", { name: "Search in key names" }).fill("nowhere");
    await page.getByRole("button", { name: "Find" }).click();
    await page.getByText("No key matches.").waitFor();
    await page.getByRole("link", { name: "Sizes by prefix" }).click();
    // 9 bytes of each key, and no value.
    await page.getByRole("row", { name: /^\/many\/ 150 1.4 kB/ }).waitFor();
  });

  test("invisible characters in keys and values are marked, and do not reverse the text", async () => {
    await put("/odd/name ", "a\u202eb");
    await put("/odd/\u202egnp.exe", "");
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent("/odd/name ")}`);
    await page.getByRole("heading", { name: "/odd/name\\x20" }).waitFor();
    await page.getByText("etcdctl get '/odd/name '").waitFor();
    expect(await storedValue(page).textContent()).toBe("aU+202Eb");
    await page.getByRole("button", { name: "/odd/ 2" }).click();
    await page.getByRole("link", { name: "\\u{202e}gnp.exe" }).waitFor();
  });

  test("the keyboard reaches every view and its content", async () => {
    const page = await open(member.endpoint, "#/leases");
    await page.getByText("There are no leases.").waitFor();
    await page.getByRole("link", { name: "Keys" }).press("Enter");
    await page.getByRole("button", { name: "/many/ 150" }).waitFor();
    const focused = page.locator(":focus");
    expect(await focused.textContent()).toBe("Keys");
    await page.getByRole("button", { name: "Skip to content" }).press("Enter");
    expect(await focused.getAttribute("id")).toBe("main");
    expect(await page.title()).toBe("Keys · etcd console");
    await page.keyboard.press("Tab");
    expect(await focused.getAttribute("name")).toBe("key");
    await page.getByRole("button", { name: "/app/ 3" }).press("ArrowDown");
    expect(await focused.textContent()).toBe("/many/150");
  });

  test("markup in keys and values is shown as text", async () => {
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent(`/app/${MARKUP}`)}`);
    await page.getByRole("heading", { name: MARKUP }).waitFor();
    expect(await storedValue(page).textContent()).toBe(MARKUP);
    await page.getByRole("link", { name: "Changes" }).click();
    await page.getByText("Waiting for changes").waitFor();
    await put(`/app/${MARKUP}`, MARKUP);
    await page.getByRole("cell", { name: MARKUP }).first().waitFor();
    expect(await page.locator("img").count()).toBe(0);
    expect(await page.title()).toBe("Changes · etcd console");
    expect(complaints).toEqual([]);
  });

  test("the history of a prefix has the undo command for each revision", async () => {
    const prefix = "/it's $(id)/";
    const { header } = await put(`${prefix}${MARKUP}`, "1");
    await client.must(KV.deleteRange, { key: bytes(`${prefix}${MARKUP}`) });
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent(prefix)}/`);
    await page.locator(".detail").getByRole("link", { name: "History" }).click();
    await page.getByText("deleted", { exact: true }).waitFor();
    const newest = page.locator("article.version").first();
    expect(await newest.getByRole("link").textContent()).toBe(`${prefix}${MARKUP}`);
    expect(await newest.locator("code").textContent()).toBe(
      `etcdctl undo --to-revision=${header!.revision} '/it'\\''s $(id)/'`,
    );
    expect(await page.locator("article.version").count()).toBe(2);
    expect(await page.locator("img").count()).toBe(0);
    expect(complaints).toEqual([]);
  });

  test("the tree, the sizes and the changes link to the history of each prefix", async () => {
    const page = await open(member.endpoint, "#/keys");
    const link = { name: "History of /app/", exact: true };
    await page.locator(".side").getByRole("link", link).click();
    await page.getByRole("heading", link).waitFor();
    await page.getByRole("link", { name: "Sizes by prefix" }).click();
    await page.locator(".detail").getByRole("link", link).waitFor();
    await page.goto(`http://${member.endpoint}/console/#/watch/${encodeURIComponent("/app/")}`);
    await page.locator(".watch .links").getByRole("link", link).waitFor();
  });

  test("a binary value cannot be edited, and the spaces in a role name are kept", async () => {
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent("/app/data")}`);
    await page.getByRole("switch", { name: "Editing" }).check();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.getByText("editing it here would corrupt it").waitFor();

    const name = "two  spaces ";
    await client.must(AUTH.roleAdd, { name });
    await client.must(AUTH.userAdd, { name: "u", password: "p" });
    await page.getByRole("link", { name: "Users" }).click();
    await page.getByLabel("Role for u").selectOption({ value: name });
    await page.getByRole("button", { name: "Grant role" }).click();
    await page.getByRole("button", { name: "Revoke" }).waitFor();
    expect((await client.must(AUTH.userGet, { name: "u" })).roles).toEqual([name]);
  });

  test("leases are shown with their keys, and can be revoked when editing is on", async () => {
    const { ID } = await client.must(rpcpb.Lease.method.leaseGrant, { TTL: 600n });
    await put("/leased", "", ID);
    const page = await open(member.endpoint, "#/leases");
    await page.getByRole("row", { name: new RegExp(`${ID.toString(16)}.*600 s.*/leased`) }).waitFor();
    expect(await page.getByRole("button", { name: "Revoke" }).isVisible()).toBe(false);
    await page.getByRole("switch", { name: "Editing" }).check();
    await page.getByRole("button", { name: "Revoke" }).click();
    // The second half of a double click is no confirmation.
    await page.getByRole("button", { name: "Revoke" }).dispatchEvent("click", { detail: 2 });
    await page.waitForTimeout(300);
    expect((await client.must(rpcpb.Lease.method.leaseTimeToLive, { ID })).TTL).toBeGreaterThan(0n);
    await page.getByRole("button", { name: "Revoke, and delete 1 key" }).click();
    await page.getByText("There are no leases.").waitFor();
  });

  test("the page shows that a member has stopped, and a key that was opened meanwhile appears when it is back", async () => {
    const page = await open(member.endpoint, "#/keys");
    await page.getByRole("button", { name: "/app/ 3" }).click();
    await page.getByRole("link", { name: "config.json" }).waitFor();
    await member.stop();
    await page.locator("#banner").getByText("No connection to").waitFor();
    await page.getByRole("link", { name: "config.json" }).click();
    await page.locator(".detail").getByText("The page keeps trying.").waitFor();
    await member.start();
    await page.getByText('"size": 12345678901234567890').waitFor();
    await page.locator("#banner").waitFor({ state: "hidden" });
  });
});

test.runIf(have("chromium"))("the start page shows two restore points, which etcdutl accepts", async () => {
  const directory = mkdtempSync(join(tmpdir(), "etcd-console-"));
  const member = newMember("process", [
    "--enable-console",
    `--backup-dir=${directory}`,
    "--backup-continuous",
  ]);
  onTestFinished(async () => {
    await member.destroy();
    rmSync(directory, { recursive: true });
  });
  await member.start();
  const page = await open(member.endpoint);
  await page.getByText("The oldest restore point is").waitFor();
  const times = await page.locator(".restorable time").allTextContents();
  expect(times).toEqual(Array(2).fill(expect.stringMatching(/ UTC[+-]\d\d:\d\d$/)));
  for (const [i, time] of times.entries()) {
    const args = ["snapshot", "restore", directory, `--at=${time}`, `--data-dir=${join(directory, `d${i}`)}`];
    const { stdout } = await promisify(execFile)(process.execPath, [join(ownBin(), "etcdutl"), ...args]);
    expect(stdout).toContain("Restored revision 1");
  }
});

describe.runIf(have("chromium"))("with users", () => {
  let member: Target;
  let client: TestClient;
  let metadata: { token: string };

  beforeAll(async () => {
    member = newMember("process", ["--enable-console", "--bcrypt-cost=4"]);
    await member.start();
    client = new TestClient(member.endpoint);
    for (const name of ["root", "reader"]) {
      await client.must(AUTH.userAdd, { name, password: `${name}-password` });
      await client.must(AUTH.roleAdd, { name });
      await client.must(AUTH.userGrantRole, { user: name, role: name });
    }
    const perm = { permType: 0, key: bytes("/open/"), rangeEnd: bytes("/open0") };
    await client.must(AUTH.roleGrantPermission, { name: "reader", perm });
    await client.must(KV.put, { key: bytes("/open/a"), value: bytes("one") });
    await client.must(KV.put, { key: bytes("/secret/b"), value: bytes("hidden") });
    await client.must(AUTH.authEnable, {});
    const { token } = await client.must(AUTH.authenticate, { name: "root", password: "root-password" });
    metadata = { token };
  });
  afterAll(async () => {
    client?.close();
    await member?.destroy();
  });

  test("a user signs in, edits a key, and sees the change of another client", async () => {
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent("/open/a")}`);
    await signIn(page, "root", "wrong");
    await page.getByText("There is no such user, or the password is wrong.").waitFor();
    await signIn(page, "root");
    await page.getByText("one", { exact: true }).waitFor();
    expect(page.url()).not.toContain(metadata.token);
    expect(await page.getByRole("button", { name: "Edit" }).isVisible()).toBe(false);
    await page.getByRole("switch", { name: "Editing" }).check();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.getByRole("textbox", { name: "Value", exact: true }).fill("two");
    await page.getByRole("button", { name: "Save" }).click();
    await storedValue(page).getByText("two").waitFor();
    const key = bytes("/open/a");
    const { kvs } = await client.must(KV.range, { key }, { metadata });
    expect(Buffer.from(kvs[0].value).toString()).toBe("two");

    await page.getByRole("button", { name: "Edit" }).click();
    await client.must(KV.put, { key, value: bytes("three") }, { metadata });
    await storedValue(page).getByText("three").waitFor();
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Another client has changed the key").waitFor();
    expect(complaints).toEqual([]);
  });

  test("a read-only user sees the permitted keys, and cannot write", async () => {
    const page = await open(member.endpoint, "#/keys");
    await signIn(page, "reader");
    await page.getByRole("link", { name: "a", exact: true }).click();
    expect(await page.getByText("/secret/").count()).toBe(0);
    await page.getByRole("switch", { name: "Editing" }).check();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("permission denied").waitFor();
    await page.goto(`http://${member.endpoint}/console/#/keys/${encodeURIComponent("/secret/b")}`);
    await page.getByText("The roles of reader do not allow reading this key. They allow:").waitFor();
    await page.locator(".detail").getByRole("link", { name: "/open/…" }).click();
    await page.locator(".detail").getByRole("link", { name: "a", exact: true }).waitFor();
    await page.getByRole("link", { name: "Users" }).click();
    await page.getByRole("heading", { name: "reader" }).first().waitFor();
    expect(await page.getByText("root").count()).toBe(0);
    expect(await page.locator("main").getByRole("button").count()).toBe(0);
  });

  test("a user can choose other keys to watch before the first response arrives", async () => {
    const page = await open(member.endpoint, "#/watch");
    await signIn(page, "reader");
    await page.getByText("Waiting for changes").waitFor();
    await page.route("**/v3/kv/range", () => {}); // is never answered
    const prefix = page.getByRole("textbox", { name: "Key prefix" });
    await prefix.fill("/open/a");
    await prefix.press("Enter");
    await page.getByText("Loading").waitFor();
    await prefix.fill("/secret/");
    await prefix.press("Enter");
    await page.getByText("You are not allowed to read any keys with this prefix.").waitFor();
  });

  test("a page that returns to the foreground after its session has expired asks for the password", async () => {
    const page = await open(member.endpoint, `#/keys/${encodeURIComponent("/open/a")}`);
    await signIn(page, "reader");
    await storedValue(page).waitFor();
    const show = (isHidden: boolean) =>
      page.evaluate(`Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));`);
    await show(true);
    const changed = { name: "reader", password: "reader-password" };
    await client.must(AUTH.userChangePassword, changed, { metadata });
    await show(false);
    await page.getByText("Your session has expired").waitFor();
  });

  test("a draft and the list of changes survive an expired session, and Editing does not", async () => {
    const expire = () =>
      client.must(AUTH.userChangePassword, { name: "reader", password: "reader-password" }, { metadata });
    const page = await open(member.endpoint, "#/keys//open/a");
    await signIn(page, "reader");
    await page.getByRole("switch", { name: "Editing" }).check();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.getByRole("textbox", { name: "Value", exact: true }).fill("my draft");
    await page.getByRole("link", { name: "Changes" }).click();
    await page.getByText("Waiting for changes").waitFor();
    await expire();
    await page.getByText("Your session has expired").waitFor();
    await client.must(KV.put, { key: bytes("/open/meanwhile") }, { metadata });
    await signIn(page, "reader");
    await page.getByRole("link", { name: "/open/meanwhile" }).waitFor();
    expect(await page.getByRole("switch", { name: "Editing" }).isChecked()).toBe(false);
    await page.goBack();
    await page.getByText("my draft").waitFor();
  });

  test("a user without the root role sees the leases of the readable keys", async () => {
    for (const [ID, key] of [
      [0xan, "/open/leased"],
      [0xbn, "/secret/leased"],
    ] as const) {
      await client.must(rpcpb.Lease.method.leaseGrant, { ID, TTL: 600n }, { metadata });
      await client.must(KV.put, { key: bytes(key), lease: ID }, { metadata });
    }
    const page = await open(member.endpoint, "#/leases");
    await signIn(page, "reader");
    await page.getByRole("row", { name: /^000000000000000a .*\/open\/leased/ }).waitFor();
    await page.getByText("1 lease of the keys that you may read").waitFor();
  });

  test("root adds a user with a role", async () => {
    const page = await open(member.endpoint, "#/users");
    await signIn(page, "root");
    await page.getByRole("switch", { name: "Editing" }).check();
    await page.getByLabel("Name of the new user").fill("carla");
    await page.getByLabel("Password", { exact: true }).fill("c");
    await page.getByRole("button", { name: "Add user" }).click();
    await page.getByLabel("Role for carla").selectOption("reader");
    const card = page.locator(".card", { has: page.getByRole("heading", { name: /^carla/ }) });
    await card.getByRole("button", { name: "Grant role" }).click();
    await card.locator("li", { hasText: "reader" }).waitFor();

    await page.getByLabel("Role for carla").selectOption("root");
    await card.getByRole("button", { name: "Grant role" }).click();
    await card.getByText("Let carla do everything").waitFor();
    await card.getByRole("button", { name: "Cancel" }).click();
    await page.getByRole("button", { name: "Grant permission" }).click();
    await page.getByText("Let the role reader read all keys?").waitFor();
    await page.getByLabel("New password of carla").fill("d");
    await card.getByRole("button", { name: "Change password" }).click();
    await card.getByRole("button", { name: "Confirm" }).click();
    await card.getByText("The password was changed.").waitFor();
    await client.must(AUTH.authenticate, { name: "carla", password: "d" });
    expect((await client.must(AUTH.userGet, { name: "carla" }, { metadata })).roles).toEqual(["reader"]);
    expect((await client.must(AUTH.roleGet, { role: "reader" }, { metadata })).perm).toHaveLength(1);
  });
});

describe.runIf(have("chromium")).each(["process", "reference"] as const)(
  "etcdctl console for a member: %s",
  (kind) => {
    test.runIf(kind === "process" || have("reference"))(
      "shows members, keys and what changes, and lets a user sign in",
      async () => {
        const member = newMember(kind);
        await member.start();
        const served = await serveConsole(`--endpoints=${member.endpoint}`);
        const client = new TestClient(member.endpoint);
        try {
          const { url, host } = served;
          const page = await open(url);
          await page.getByRole("row", { name: /default leader [0-9a-f]+ etcd(-ts)? \d/ }).waitFor();
          await page.goto(`${url}#/watch/`);
          await page.getByText("Waiting for changes").waitFor();
          await client.must(KV.put, { key: bytes("k"), value: bytes("v") });
          await page.getByRole("row", { name: /created k v/ }).waitFor();
          expect(page.url()).not.toContain("secret");
          await page.getByRole("link", { name: "History" }).click();
          await page.getByText("etcdctl undo --to-revision=1").waitFor();
          await page.getByRole("link", { name: "Clients" }).click();
          await page
            .getByText(kind === "process" ? "Member default" : "This needs etcd-ts members.")
            .waitFor();
          const foreign = { method: "POST", headers: { Origin: "http://example.com" }, body: "{}" };
          expect((await fetch(`http://${host}/v3/kv/range`, foreign)).status).toBe(403);
          expect(complaints).toEqual([]);

          // etcd 3.5 tells only root whether authentication is enabled.
          for (const name of ["root", "guest"])
            await client.must(AUTH.userAdd, { name, password: `${name}-password` });
          await client.must(AUTH.userGrantRole, { user: "root", role: "root" });
          await client.must(AUTH.authEnable, {});
          await page.reload();
          await signIn(page, "guest");
          await page.getByRole("button", { name: "Sign out" }).waitFor();
          await page.goto(`${url}#/members/`);
          await page.reload();
          await page.getByRole("row", { name: /default leader/ }).waitFor();
        } finally {
          client.close();
          served.stop();
          await member.destroy();
        }
      },
    );
  },
);
