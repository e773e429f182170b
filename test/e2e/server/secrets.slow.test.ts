// Tests that secrets do not leak. The whole API is called with marked passwords, tokens, keys and values at
// the most verbose log level. No mark may appear in the log, the metrics or an error, and no password on the
// disk. The same search must find the marks in a copy of the server with etcd's past leaks: tokens in log
// lines, and passwords that stayed in their requests (CVE-2021-28235).

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { rpcpb } from "#proto";
import { METHODS, pathOf } from "#server";
import { type MistakenCopy, mistakenCopy } from "../../security/advisories/mistaken-copy.js";
import { newMember, ownBin, type ProcessMember, TestClient } from "../../support/index.js";
import { KEY, MARKS, markedRequest, PASSWORD, TOKEN, VALUE } from "./marked-requests.js";

const AUTH = rpcpb.Auth.method;
const KV = rpcpb.KV.method;
const FLAGS = [
  "--log-level=debug",
  "--metrics=extensive",
  // Every call is one to write about.
  "--warning-unary-request-duration=1ns",
  "--warning-apply-duration=1ns",
  "--bcrypt-cost=4",
];

const LEAKS = [
  {
    file: "server/metrics/call-times.js",
    find: "remote: call.remote,",
    replace: 'remote: call.remote, token: call.metadata.get("token"),',
  },
  {
    file: "server/api/auth.js",
    find: `const password = new Secret(request.password);
        request.password = "";`,
    replace: "const password = new Secret(request.password);",
  },
  {
    file: "server/api/auth.js",
    find: "failWith(call, isRight === false ? ErrAuthFailed : isRight);",
    replace: 'call.fail(3, "wrong password: " + login.password.reveal());',
  },
];

/** A member that has been called with marks, and where they could have got to. */
class Marked {
  /** Texts that clients got as errors. */
  readonly errors: string[] = [];
  metrics = "";
  private readonly member: ProcessMember;
  private client!: TestClient;
  /** Tokens that the server gave out. */
  private readonly tokens: string[] = [];

  constructor(launcher: string) {
    this.member = newMember({ command: [process.execPath, launcher] }, FLAGS);
  }

  get log(): string {
    return this.member.log;
  }

  /** The marks and tokens in a text. */
  found(text: string): string[] {
    const marks = MARKS.filter((mark) => text.includes(mark));
    return this.tokens.some((token) => text.includes(token)) ? [...marks, "a token"] : marks;
  }

  /** The files of the data directory. */
  files(): string[] {
    const { dataDir } = this.member;
    const entries = readdirSync(dataDir, { recursive: true, withFileTypes: true });
    const files = entries.filter((file) => file.isFile());
    return files.map((file) => readFileSync(join(file.parentPath, file.name), "latin1"));
  }

  async run(): Promise<void> {
    await this.member.start();
    this.client = new TestClient(this.member.endpoint);
    const { client } = this;
    await client.ready();
    const key = Buffer.from(KEY);
    await client.must(AUTH.userAdd, { name: "root", password: `${PASSWORD} before` });
    await client.must(AUTH.userChangePassword, { name: "root", password: PASSWORD });
    await client.must(AUTH.userGrantRole, { user: "root", role: "root" });
    await client.must(AUTH.authEnable, {});
    const metadata = { token: await this.logIn(PASSWORD) };
    await this.logIn(`${PASSWORD} that is wrong`);
    await client.must(KV.put, { key, value: Buffer.from(VALUE) }, { metadata });
    await client.must(KV.txn, { compare: [{ key }], success: [] }, { metadata });
    await this.callEverything(metadata);
    await this.post("auth/authenticate", JSON.stringify({ name: "root", password: `${PASSWORD}, wrong` }));
    await this.post("auth/authenticate", `{"name": "root", "password": "${PASSWORD}`);
    await this.post("auth/authenticate", `{"password": {"${PASSWORD}": 1}}`);
    await this.post("kv/range", JSON.stringify({ key: key.toString("base64") }));
    this.metrics = await (await fetch(`http://${this.member.endpoint}/metrics`)).text();
  }

  async end(): Promise<void> {
    this.client?.close();
    await this.member.destroy();
  }

  private async logIn(password: string): Promise<string> {
    const outcome = await this.client.unary(AUTH.authenticate, { name: "root", password });
    if (!("response" in outcome)) return String(this.errors.push(outcome.message));
    this.tokens.push(outcome.response.token);
    return outcome.response.token;
  }

  private async post(path: string, body: string): Promise<void> {
    const headers = { authorization: `Bearer ${TOKEN}` };
    const url = `http://${this.member.endpoint}/v3/${path}`;
    const response = await fetch(url, { method: "POST", headers, body });
    this.errors.push(await response.text());
  }

  /** Every method: with a request full of marks, and with bytes that hold marks and are no message of any. */
  private async callEverything(valid: Record<string, string>): Promise<void> {
    const garbage = Buffer.from(`\u00ff${MARKS.join()}`, "latin1");
    const callers = [{ token: TOKEN }, { authorization: `Bearer ${TOKEN}` }, valid];
    for (const row of METHODS) {
      const service = row.service.split(".").at(-1)!;
      const name = service === "ServerReflection" ? reflectionOf(row.service) : service;
      // A good request to turn authentication off would leave the methods after it without users.
      const requests = row.name === "AuthDisable" ? [] : [markedRequest(name, row.name)];
      for (const bytes of [...requests, garbage])
        for (const metadata of callers) await this.call(row, bytes, metadata);
    }
  }

  private async call(
    row: (typeof METHODS)[number],
    bytes: Uint8Array,
    metadata: Record<string, string>,
  ): Promise<void> {
    if (row.kind === "unary") {
      const outcome = await this.client.unaryBytes(pathOf(row), bytes, { metadata });
      if ("message" in outcome) this.errors.push(outcome.message);
      return;
    }
    const stream = this.client.streamBytes(pathOf(row), { metadata });
    stream.send(bytes);
    const item = await stream.next();
    if (item !== undefined && "status" in item) this.errors.push(item.status.message);
    stream.cancel();
  }
}

function reflectionOf(service: string): string {
  return service.includes("v1alpha") ? "ReflectionV1Alpha" : "ReflectionV1";
}

let copy: MistakenCopy;
let sound: Marked;
let leaky: Marked;

beforeAll(async () => {
  copy = mistakenCopy(LEAKS);
  sound = new Marked(join(ownBin(), "etcd"));
  leaky = new Marked(copy.launcher);
  await Promise.all([sound.run(), leaky.run()]);
});
afterAll(async () => {
  await Promise.all([sound?.end(), leaky?.end()]);
  copy?.remove();
});

test("secrets are not in the log, except for the key of a slow request", () => {
  const withoutSlowKeys = (log: string): string => log.replaceAll(`"request content":"key:\\"${KEY}\\""`, "");
  expect(sound.found(sound.log)).toEqual([KEY]);
  expect(sound.found(withoutSlowKeys(sound.log))).toEqual([]);
  expect(leaky.found(withoutSlowKeys(leaky.log))).toEqual([TOKEN, "a token"]);
});

test("secrets are not in the metrics", () => {
  expect(sound.metrics).toContain("etcd_debugging_auth_revision");
  expect(sound.found(sound.metrics)).toEqual([]);
});

test("secrets are not in errors", () => {
  expect(sound.errors.length).toBeGreaterThan(METHODS.length);
  expect(sound.errors.filter((text) => sound.found(text).length > 0)).toEqual([]);
  expect(leaky.found(leaky.errors.join())).toContain(PASSWORD);
});

test("no password is stored on the disk", () => {
  const holds = (marked: Marked, mark: string): boolean => marked.files().some((text) => text.includes(mark));
  expect([holds(sound, KEY), holds(sound, PASSWORD)]).toEqual([true, false]);
  expect(holds(leaky, PASSWORD)).toBe(true);
});
