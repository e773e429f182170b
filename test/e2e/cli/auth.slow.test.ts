// Compares etcdctl auth, user and role, and the login flags, with the Go etcdctl.

import { afterAll, beforeAll, describe, test } from "vitest";
import { have } from "../../support/index.js";
import { type Line, Twins } from "./twins.js";

const hasReference = have("reference");

const line = (args: string, rest: Partial<Line> = {}): Line => ({ args, ...rest });
const inFormats = (args: string, formats: readonly string[]): Line[] =>
  formats.map((format) => line(`${args} -w ${format}`));
const FORMATS = ["simple", "json", "fields", "protobuf"];

const LINES: readonly Line[] = [
  line("auth status"),
  ...inFormats("auth status", ["json", "fields", "protobuf", "table"]),
  line("auth enable"),
  line("auth enable x"),
  line("auth disable x"),
  line("auth status x"),
  // users
  line("user add root:rootpw"),
  line("user add u1", { stdin: "pw\npw\n" }),
  line("user add u2", { stdin: "pw\nother\n" }),
  line("user add u2", { stdin: "\n" }),
  line("user add u2", { stdin: "pw" }),
  line("user add u2 --interactive=false", { stdin: "  pw x\n" }),
  line("user add u3 --interactive=false"),
  line("user add u4 --new-user-password pw -w json"),
  line("user add u5 --no-password -w fields"),
  line("user add u6:a:b -w protobuf"),
  line("user add u6:x"),
  line("user add :x"),
  line("user add"),
  line("user add a b"),
  ...inFormats("user list", FORMATS),
  line("user list x"),
  line("user passwd u1 -w fields", { stdin: "new\nnew\n" }),
  line("user passwd u1 --interactive=false -w json", { stdin: "new\n" }),
  line("user passwd none --interactive=false", { stdin: "new\n" }),
  line("user passwd"),
  line("user delete u6 -w json"),
  line("user delete u6"),
  line("user delete"),
  // roles
  line("role add r1"),
  line("role add r2 -w json"),
  line("role add r3 -w fields"),
  line("role add r1"),
  line("role add"),
  ...inFormats("role list", FORMATS),
  line("role list x"),
  line("role grant-permission r1 read a"),
  line("role grant-permission r1 write b c -w json"),
  line("role grant-permission r1 readwrite app/ --prefix -w fields"),
  line("role grant-permission r1 READ z --from-key -w protobuf"),
  line("role grant-permission r2 read '' --prefix"),
  line("role grant-permission r2 write ''"),
  line("role grant-permission r2 read"),
  line("role grant-permission r2 execute a"),
  line("role grant-permission r2 read a --prefix --from-key"),
  line("role grant-permission r2 read a b --prefix"),
  line("role grant-permission r2 read a b --from-key"),
  line("role grant-permission none read a"),
  ...inFormats("role get r1", FORMATS),
  ...inFormats("role get r2", ["simple", "table"]),
  line("role get none"),
  line("role get"),
  line("role revoke-permission r1 a"),
  line("role revoke-permission r1 a"),
  line("role revoke-permission r1 b c"),
  line("role revoke-permission r1 z --from-key -w json"),
  line("role revoke-permission r1 app/ --prefix"),
  line("role revoke-permission r1"),
  line("role delete r3 -w fields"),
  line("role delete r3"),
  line("role delete"),
  // roles of users
  line("user grant-role u1 r1"),
  line("user grant-role u1 r2 -w json"),
  line("user grant-role u1 none"),
  line("user grant-role u1"),
  ...inFormats("user get u1", FORMATS),
  line("user get u1 --detail"),
  line("user get u1 --detail -w json"),
  line("user get none"),
  line("user get"),
  line("user revoke-role u1 r2 -w fields"),
  line("user revoke-role u1 r2"),
  line("user revoke-role u1"),
  // authentication on
  line("role grant-permission r1 readwrite a"),
  line("auth enable"),
  line("auth status --user root:rootpw"),
  line("role get root --user root:rootpw", {
    expected: {
      stdout: "Role root\nKV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n",
      stderr: "",
      code: 0,
    },
  }),
  line("get a"),
  line("put a 1 --user u1:new"),
  line("get a --user u1 --password new"),
  line("get a --user u1", { stdin: "new\n" }),
  line("get a", { env: { ETCDCTL_USER: "u1:new" } }),
  line("get b --user u1:new"),
  line("get a --user u1:wrong"),
  line("get a --user none:x"),
  line("get a --auth-jwt-token x", {
    expected: { stdout: "", stderr: "Error: etcdserver: invalid auth token\n", code: 1 },
  }),
  line("user list --user u1:new"),
  line("auth disable --user u1:new"),
  line("auth disable --user root:rootpw"),
  line("get a"),
];

const KINDS = ["reference", "process"] as const;

describe.skipIf(!hasReference).each(KINDS)("etcdctl auth, user and role at a member: %s", (kind) => {
  let twins: Twins;
  beforeAll(async () => {
    twins = new Twins(kind);
    await twins.start();
  });
  afterAll(() => twins?.destroy());

  test.each(LINES.map((one, at) => ({ ...one, title: `${at} ${one.args}` })))("$title", (one) =>
    twins.compare(one),
  );
});
