// Tests `etcdctl du`, `export`, `import`, `diff` and `top` against etcd-ts members.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Client } from "#client";
import { type EmbeddedMember, newMember } from "../../support/index.js";
import { type Outcome, runOurs } from "./in-process.js";

const servers: EmbeddedMember[] = [];
const clients: Client[] = [];
const folder = mkdtempSync(join(tmpdir(), "etcdctl-keys-"));

beforeAll(async () => {
  for (let i = 0; i < 2; i++) {
    const server = await newMember("embedded").start();
    servers.push(server);
    clients.push(new Client({ endpoints: [server.endpoint] }));
  }
  const { kv } = clients[0];
  for (let i = 0; i < 150; i++) await kv.put(`/app/items/${i}`, `value ${i}`);
  await kv.put("/app/name", "Müller");
  await kv.put(Buffer.from([0xff, 0x00]), Buffer.from([0xfe]));
});
afterAll(async () => {
  for (const client of clients) client.close();
  for (const server of servers) await server.destroy();
  rmSync(folder, { recursive: true, force: true });
});

function run(at: number, args: readonly string[], stdin = ""): Promise<Outcome> {
  return runOurs({ args, stdin, env: { ETCDCTL_ENDPOINTS: servers[at].endpoint } });
}

test("du counts keys, bytes and revisions by prefix", async () => {
  const { stdout } = await run(0, ["du", "--depth", "2"]);
  expect(stdout.split("\n").map((line) => line.trim().split(/ {2,}|(?<=\d) (?=\d)/))).toEqual([
    ["KEYS", "BYTES", "REVISIONS", "PREFIX"],
    ["152", "3.2 kB", "152", "(all keys)"],
    ["151", "3.2 kB", "151", "/app/"],
    ["150", "3.2 kB", "150", "/app/items/"],
    [""],
  ]);
  const tree = JSON.parse((await run(0, ["du", "/app/n", "-w", "json"])).stdout) as object;
  expect(tree).toEqual({ prefix: "/app/n", keys: 1, bytes: 16, revisions: 1, children: [] });
});

test("what was exported is imported, and nothing that has changed is lost", async () => {
  const lines = (await run(0, ["export"])).stdout;
  const text = Buffer.from(lines, "latin1").toString();
  expect(text.split("\n")).toHaveLength(153);
  expect(text).toContain('{"key":"/app/name","value":"Müller","mod_revision":152}\n');
  expect(text).toContain('{"key_base64":"/wA=","value_base64":"/g==","mod_revision":153}\n');

  const { kv } = clients[1];
  await kv.put("/app/name", "Meier");
  const dry = await run(1, ["import", "--dry-run"], text);
  expect(dry).toEqual({
    code: 1,
    stdout: "151 would be created, 0 would be changed, 0 the same, 1 kept another value\n",
    stderr: '"/app/name" has another value\n',
  });
  expect((await kv.get("", { prefix: true })).count).toBe(1);
  expect((await run(1, ["import"], text)).stdout).toMatch(/^151 created, 0 changed, 0 the same, 1 kept/);
  const again = await run(1, ["import", "--overwrite"], text.trimEnd());
  expect(again).toEqual({
    code: 0,
    stdout: "0 created, 1 changed, 151 the same, 0 kept another value\n",
    stderr: "",
  });
  const copy = Buffer.from((await run(1, ["export"])).stdout, "latin1").toString();
  const plain = (exported: string): string => exported.replaceAll(/,"mod_revision":\d+/g, "");
  expect(plain(copy)).toBe(plain(text));
});

test("a prefix may have any bytes", async () => {
  const prefix = "\udcff"; // the byte 0xff, as arguments have it
  expect((await run(0, ["export", prefix])).stdout).toMatch(/^\{"key_base64":"\/wA=".*\n$/);
  expect((await run(0, ["du", prefix])).stdout).toContain("\\xff");
  expect((await run(0, ["diff", prefix, "none"])).stdout).toBe('- "\\x00"\n');
});

test("many keys are written in few chunks, since each waits in memory for a slow reader", async () => {
  let pieces = 0;
  const endpoints = `--endpoints=${servers[0].endpoint}`;
  const onOutput = (): void => void pieces++;
  const { stdout } = await runOurs({ args: [endpoints, "get", "/app/items/", "--prefix"], onOutput });
  expect(stdout.split("\n")).toHaveLength(301);
  expect(pieces).toBe(1);
});

test("import does not garble text that is not UTF-8", async () => {
  const file = join(folder, "latin-1");
  for (const end of ["", "\n"]) {
    writeFileSync(file, Buffer.from(`{"key":"a","value":"Müller"}${end}`, "latin1"));
    expect((await run(1, ["import", file])).stderr).toBe(
      "Error: line 1: its value has bytes that are not UTF-8: save the file as UTF-8; the lines before it are imported\n",
    );
  }
});

test.each([
  ['{"key":"y"}', 'it needs "value" with a string, or "value_base64"'],
  ['{"key":"y","value_base64":"QUJDR"}', 'the value of "y" is not valid base64'],
  ['{"key":"y","value":"","lease":"0x7"}', 'its "lease" must be a string of hexadecimal digits'],
  ['{"key":"","value":""}', "its key is empty"],
])("import names the line that it cannot read: %s", async (line, reason) => {
  const outcome = await run(1, ["import"], `{"key":"z","value":"1"}\n${line}\n`);
  expect(outcome).toMatchObject({
    code: 3,
    stderr: `Error: line 2: ${reason}; the lines before it are imported\n`,
  });
});

test("diff compares prefixes, revisions and clusters", async () => {
  const { kv } = clients[0];
  const { header } = await kv.put("/one/a", "1");
  for (const [key, value] of ["/one/b 2", "/one/d 4", "/two/a 1", "/two/b 3", "/two/c 3"].map((pair) =>
    pair.split(" "),
  ))
    await kv.put(key, value);
  const prefixes = await run(0, ["diff", "/one/", "/two/"]);
  expect(prefixes).toEqual({ code: 1, stdout: '! "b"\n+ "c"\n- "d"\n', stderr: "" });
  const revisions = await run(0, ["diff", `--rev=${header.revision}`, "/one/", "-w", "json"]);
  expect(revisions.stdout).toBe('{"change":"added","key":"b"}\n{"change":"added","key":"d"}\n');
  const other = `--other-endpoints=${servers[1].endpoint}`;
  expect((await run(0, ["diff", other, "/one/"])).stdout).toBe('- "a"\n- "b"\n- "d"\n');
  expect(await run(0, ["diff", other, "/app/"])).toEqual({ code: 0, stdout: "", stderr: "" });
});

test("diff needs permission only for the keys that it compares", async () => {
  await using member = await newMember("embedded").start();
  const at = (line: string): Promise<Outcome> =>
    runOurs({ args: ["--endpoints", member.clientUrl, ...line.split(" ")] });
  const lines = [
    ...["put /a/1 x", "put /b/2 x", "role add r", "role grant-permission r read /a/ /c"],
    ...["user add u:x", "user grant-role u r", "user add root:x", "auth enable"],
  ];
  for (const line of lines) expect(await at(line)).toMatchObject({ code: 0 });
  expect(await at("diff --user u:x /a/ /b/")).toEqual({ code: 1, stdout: '- "1"\n+ "2"\n', stderr: "" });
});

test("the keys of diff and du are read back from JSON as they are", async () => {
  const keys = ['say "hi"', "back\\slash\nline"];
  for (const key of keys) await clients[0].kv.put(`/json/${key}`, "");
  await clients[0].kv.put(Buffer.concat([Buffer.from("/json/"), Buffer.from([0xff])]), "");
  const { stdout } = await run(0, ["diff", "/json/", "/none/", "-w", "json"]);
  const lines = stdout.trimEnd().split("\n");
  expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
    { change: "removed", key: keys[1] },
    { change: "removed", key: keys[0] },
    { change: "removed", key_base64: "/w==" },
  ]);
  await clients[0].kv.put('/json/"a"/b', "");
  const { children } = JSON.parse((await run(0, ["du", "/json/", "-w", "json"])).stdout) as {
    children: unknown[];
  };
  expect(children).toMatchObject([{ prefix: '/json/"a"/' }]);
});

test("diff compares snapshot files with each other and with a cluster", async () => {
  const { kv } = clients[0];
  const [before, after] = ["before.db", "after.db"].map((name) => join(folder, name));
  for (const key of ["kept", "changed", "gone"]) await kv.put(`/files/${key}`, "1");
  await run(0, ["snapshot", "save", before]);
  await kv.put("/files/changed", "2");
  await kv.delete("/files/gone");
  const { header } = await kv.put("/files/new", "1");
  await run(0, ["snapshot", "save", after]);
  const changes = '! "changed"\n- "gone"\n+ "new"\n';
  const files = [`--snapshot=${before}`, `--other-snapshot=${after}`, "/files/"];
  // Two files need no cluster, and no password for it.
  const call = { args: ["diff", ...files], env: { ETCDCTL_USER: "root" } };
  expect(await runOurs(call)).toEqual({ code: 1, stdout: changes, stderr: "" });
  expect((await run(0, ["diff", files[0], "/files/"])).stdout).toBe(changes);
  expect(await run(0, ["diff", files[1], "/files/"])).toEqual({ code: 0, stdout: "", stderr: "" });
  const revisions = [`--rev=${header.revision - 1}`, `--snapshot=${after}`, files[1], "/files/"];
  expect((await run(0, ["diff", ...revisions])).stdout).toBe('+ "new"\n');

  expect(await run(0, ["diff", "--rev=1000000", files[0], "/files/"])).toMatchObject({
    code: 6,
    stderr: `Error: ${before}: mvcc: required revision is a future revision\n`,
  });
  writeFileSync(before, "changed", { flag: "r+" });
  const damaged = await run(0, ["diff", files[0], "/files/"]);
  expect(damaged).toMatchObject({
    code: 6,
    stdout: "",
    stderr: expect.stringContaining("expected sha256 ["),
  });
});

test("diff and import name the file that they cannot read, and diff distinguishes that from a difference", async () => {
  const missing = join(folder, "missing");
  const stderr = `Error: open ${missing}: no such file or directory\n`;
  expect(await run(0, ["diff", "--snapshot", missing, ""])).toEqual({ code: 6, stdout: "", stderr });
  expect(await run(0, ["import", missing])).toEqual({ code: 6, stdout: "", stderr });
  const text = join(folder, "text");
  writeFileSync(text, '{"key":"a","value":"1"}\n');
  expect(await run(0, ["diff", "--snapshot", text, ""])).toEqual({
    code: 6,
    stdout: "",
    stderr: expect.stringMatching(/^Error: .* is damaged at byte 0: no valid meta page\n$/),
  });
  expect(await run(0, ["diff", "--rev", "1000000", ""])).toMatchObject({ code: 2, stdout: "" });
});

test.each(["from", "snapshot"])("diff reports no match if --%s is empty", async (name) => {
  const { code, stderr } = await run(0, ["diff", `--${name}=`, "/files/"]);
  expect(code).toBeGreaterThan(1);
  expect(stderr).toContain(`--${name} is empty`);
});

test("top shows the load of every member", async () => {
  const args = ["top", "--interval", "20ms", "--count", "2"];
  const { code, stdout } = await run(0, args);
  expect(code).toBe(0);
  expect(stdout.match(/ default .* 127\.0\.0\.1:\d+ .* leader /g)).toHaveLength(2);
  const lines = (await run(0, [...args, "-w", "json"])).stdout.trimEnd().split("\n");
  expect(lines.map((line) => (JSON.parse(line) as unknown[])[0])).toMatchObject([
    { role: "leader" },
    { writes: 0 },
  ]);
});

test.each([
  { into: "its cluster", target: 0, flags: [], code: 0, leases: [-7n] },
  { into: "another cluster", target: 1, flags: [], code: 1, leases: [] },
  { into: "another cluster with --permanent", target: 1, flags: ["--permanent"], code: 0, leases: [0n] },
])("a key with a lease is imported into $into", async ({ target, flags, code, leases }) => {
  await clients[0].lease.grant(600, { id: -7n });
  await clients[0].kv.put("leased", "v", { lease: -7n });
  const { stdout } = await run(0, ["export", "leased"]);
  await clients[0].kv.delete("leased");
  const outcome = await run(target, ["import", ...flags], stdout);
  const { kvs } = await clients[target].kv.get("leased");
  await clients[0].lease.revoke(-7n);
  await clients[1].kv.delete("leased");
  expect([outcome.code, kvs.map(({ lease }) => lease)]).toEqual([code, leases]);
});

const LEASES = { none: 0n, alive: 7n, another: 8n, gone: 9n };
type Lease = keyof typeof LEASES;
const IMPORT_FLAGS = [[], ["--permanent"], ["--overwrite"], ["--overwrite", "--permanent"]];

// A row has the exported lease, the key's value and lease in the cluster, and the outcome for each of IMPORT_FLAGS.
// That is the lease with which the key is written, or else "same" for exit code 0, and "fails" for exit code 1.
// biome-ignore format: a table, one case a line
const IMPORTS: [Lease, "absent" | "same" | "other", Lease, ...(Lease | "same" | "fails")[]][] = [
  ["none",  "absent", "none",    "none",  "none",  "none",  "none"],
  ["none",  "same",   "none",    "same",  "same",  "same",  "same"],
  ["none",  "same",   "another", "fails", "fails", "none",  "none"],
  ["none",  "other",  "none",    "fails", "fails", "none",  "none"],
  ["none",  "other",  "another", "fails", "fails", "none",  "none"],
  ["alive", "absent", "none",    "alive", "none",  "alive", "none"],
  ["alive", "same",   "none",    "same",  "same",  "alive", "same"],
  ["alive", "same",   "alive",   "same",  "same",  "same",  "same"],
  ["alive", "same",   "another", "same",  "same",  "alive", "same"],
  ["alive", "other",  "none",    "fails", "fails", "alive", "none"],
  ["alive", "other",  "alive",   "fails", "fails", "alive", "alive"],
  ["alive", "other",  "another", "fails", "fails", "alive", "none"],
  ["gone",  "absent", "none",    "fails", "none",  "fails", "none"],
  ["gone",  "same",   "none",    "same",  "same",  "same",  "same"],
  ["gone",  "same",   "another", "same",  "same",  "same",  "same"],
  ["gone",  "other",  "none",    "fails", "fails", "fails", "none"],
  ["gone",  "other",  "another", "fails", "fails", "fails", "none"],
];

test.each(IMPORTS)(
  "import: exported lease %s, value %s, lease %s",
  async (exported, value, held, ...wanted) => {
    const { kv, lease } = clients[0];
    const id = exported === "none" ? undefined : LEASES[exported].toString(16);
    const line = JSON.stringify({ key: "leased", value: "same", lease: id });
    const outcomes: unknown[] = [];
    for (const id of [LEASES.alive, LEASES.another]) await lease.grant(600, { id });
    for (const flags of IMPORT_FLAGS) {
      if (value !== "absent") await kv.put("leased", value, { lease: LEASES[held] });
      const { revision } = (await kv.get("leased")).header;
      const { code } = await run(0, ["import", ...flags], line);
      const { header, kvs } = await kv.get("leased");
      if (header.revision === revision) outcomes.push(["same", "fails"][code]);
      else if (code !== 0 || Buffer.from(kvs[0].value).toString() !== "same") outcomes.push({ code, kvs });
      else outcomes.push(Object.entries(LEASES).find(([, id]) => id === kvs[0].lease)?.[0]);
      await kv.delete("leased");
    }
    for (const id of [LEASES.alive, LEASES.another]) await lease.revoke(id);
    expect(outcomes).toEqual(wanted);
  },
);

test.each(["0x8", 8])("import rejects the lease %j, even with --permanent", async (lease) => {
  const { code } = await run(
    0,
    ["import", "--permanent"],
    JSON.stringify({ key: "leased", value: "v", lease }),
  );
  expect([code, (await clients[0].kv.get("leased")).count]).toEqual([3, 0]);
});
