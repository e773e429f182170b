import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parseInitialCluster } from "#config";
import { FlagValues } from "../flags/index.js";
import { parseArguments } from "./arguments.js";
import { ConfigFile } from "./config-file.js";
import { ETCD_FLAGS } from "./flags.js";

const directory = mkdtempSync(join(tmpdir(), "config-file-"));
const path = join(directory, "etcd.yml");

afterAll(() => rmSync(directory, { recursive: true }));

function parse(text: string | Uint8Array, args: readonly string[] = [], env: Record<string, string> = {}) {
  writeFileSync(path, text);
  return parseArguments(["--config-file", path, ...args], env, "0.0.0");
}

function read(text: string | Uint8Array, args: readonly string[] = [], env: Record<string, string> = {}) {
  const parsed = parse(text, args, env);
  if (parsed.kind !== "config") throw new Error(JSON.stringify(parsed));
  return parsed;
}

/** The rejection, with the path left out. */
function refusal(text: string | Uint8Array): string {
  const parsed = parse(text);
  if (parsed.kind !== "invalid") throw new Error(JSON.stringify(parsed));
  return parsed.reason.replaceAll(path, "FILE");
}

describe("a configuration file", () => {
  test("overrides all flags and environment variables", () => {
    const { config } = read("name: filed\n", ["--name", "flag"], { ETCD_MAX_TXN_OPS: "7" });
    expect([config.name, config.maxTxnOps]).toEqual(["filed", 128]);
  });

  test("accepts a unit in every duration", () => {
    const { config } = read(
      "backup-dir: b\nbackup-interval: 1h30m\nelection-timeout: 2s\ngrpc-keepalive-timeout: 1.5s\n",
    );
    expect(config).toMatchObject({
      backupIntervalMs: 5_400_000,
      electionTimeoutMs: 2000,
      grpcKeepaliveTimeoutMs: 1500,
    });
  });

  test.each([
    ["1", 3600, true],
    ["3600", 3600, true],
    ["86400", 86_400, true],
    ["900000", 3600, true],
    ["3600000", 3600, true],
    ["86400000", 3600, true],
    ["500000000", 0.5, false],
    ["25000000", 0.025, false],
    ["604800000", 3600, true],
    ["1000000000", 1, false],
    ["50ms", 0.05, false],
  ])("reads backup-interval: %s as %d seconds", (given, seconds, warns) => {
    const { config, notices } = read(`backup-dir: b\nbackup-interval: ${given}\n`);
    expect(config.backupIntervalMs).toBe(seconds * 1000);
    expect(JSON.stringify(notices).includes("has no unit")).toBe(warns);
  });

  test.each(["[/a/, /b/]", "/a/,/b/"])("accepts the prefixes of the audit log as %s", (prefixes) => {
    const { config } = read(`audit-log: stdout\naudit-log-read-prefixes: ${prefixes}\n`);
    expect(config.auditLogReadPrefixes).toEqual(["/a/", "/b/"]);
  });

  test.each(["|", ">", ""])("may have one URL a line, after %j", (style) => {
    const { config } = read(`
name: a
listen-client-urls: ${style}
  http://127.0.0.1:28500
  http://127.0.0.1:28501
advertise-client-urls: http://127.0.0.1:28500
initial-advertise-peer-urls: http://127.0.0.1:28502
initial-cluster: ${style}
  a=http://127.0.0.1:28502
  b=http://127.0.0.1:28503
`);
    expect(config.listenClientUrls).toEqual(["http://127.0.0.1:28500", "http://127.0.0.1:28501"]);
    expect([...parseInitialCluster(config.initialCluster).keys()]).toEqual(["a", "b"]);
  });

  test.each(["", "# name: a\n", "nam: a\n"])("that contains no settings is reported: %j", (text) => {
    const messages = (file: string): string[] => read(file).notices.map(({ message }) => message);
    const report = "the configuration file sets nothing: all defaults apply";
    expect(messages(text)).toContain(report);
    expect(messages("name: default\n")).not.toContain(report);
  });

  test("may be YAML", () => {
    const { config } = read(`
# Every kind of value.
Name: filed
heartbeat-interval: 200
election-timeout: 2000
backend-batch-interval: 50000000   # nanoseconds
quota-backend-bytes: 9223372036854775807
listen-client-urls: http://127.0.0.1:28500,http://127.0.0.1:28501
log-outputs: [stdout]
pre-vote: no
auto-compaction-retention: "1"
host-whitelist: a,b,a
socket-options:
  reuse-address: true
client-transport-security:
  cert-file: ""
  auto-tls: false
`);
    expect(config).toMatchObject({
      name: "filed",
      heartbeatIntervalMs: 200,
      electionTimeoutMs: 2000,
      backendBatchIntervalMs: 50,
      quotaBackendBytes: Number.MAX_SAFE_INTEGER,
      listenClientUrls: ["http://127.0.0.1:28500", "http://127.0.0.1:28501"],
      // Where to listen says nothing about what to tell clients, as it would on the command line.
      advertiseClientUrls: ["http://localhost:2379"],
      logOutputs: ["stdout"],
      preVote: false,
      hostWhitelist: ["a", "b"],
      socketReuseAddress: true,
    });
  });

  test("takes revocation lists from the keys that the Go etcd reads", () => {
    const { config } = read("ClientTLSInfo: {CRLFile: a.pem}\npeertlsinfo: {crlfile: b.pem}\n");
    expect([config.clientTls?.crlFile, config.peerTls?.crlFile]).toEqual(["a.pem", "b.pem"]);
  });

  test("may be JSON, or empty", () => {
    expect(read('{\n\t"name": "filed",\n\t"log-outputs": ["stdout"]\n}').config.name).toBe("filed");
    expect(read("").config.name).toBe("default");
    expect(read("# nothing\n").config.name).toBe("default");
  });

  test("may leave lists empty", () => {
    const empty = "log-outputs: []\nadvertise-client-urls: ''\ncipher-suites: ['']\ncors: ''\n";
    expect(read(empty).config).toEqual(read("").config);
  });

  test("may have names and directories that resemble numbers", () => {
    for (const text of ["e1", "E2", "-e3", ".", "1.2.3", "5e"]) {
      expect(read(`name: ${text}\nwal-dir: ${text}\n`).config).toMatchObject({ name: text, walDir: text });
    }
  });

  test("may have a stage of --v2-deprecation that etcd 3.5 knew", () => {
    expect(read("v2-deprecation: not-yet\n").config).toEqual(read("").config);
  });

  test("may use anchors and merges", () => {
    const { config } = read("base: &base\n  name: merged\n  max-txn-ops: 5\n<<: *base\nmax-txn-ops: 6\n");
    expect([config.name, config.maxTxnOps]).toEqual(["merged", 6]);
  });

  test("has settings in sections", () => {
    writeFileSync(
      path,
      `client-transport-security: {cert-file: c.crt, auto-tls: true, allowed-hostname: [a, b]}
Peer-Transport-Security:
  Cert-File: p.crt
  allowed-cn: [x]
  allowed-hostname:
discovery-config:
  token: t
  client: {endpoints: ["a:1"], dial-timeout: 3000000000, secure: {cacert: ca.crt}}
socket-options:
`,
    );
    const values = new FlagValues(ETCD_FLAGS);
    expect(new ConfigFile(path, readFileSync).applyTo(values, ETCD_FLAGS)).toEqual([]);
    const given = ETCD_FLAGS.filter(({ name }) => values.has(name));
    expect(Object.fromEntries(given.map(({ name }) => [name, values.value(name)]))).toEqual({
      "discovery-token": "t",
      "discovery-endpoints": ["a:1"],
      "discovery-dial-timeout": 3e9,
      "discovery-cacert": "ca.crt",
      "cert-file": "c.crt",
      "client-cert-allowed-hostname": ["a", "b"],
      "auto-tls": true,
      "peer-cert-file": "p.crt",
      "peer-cert-allowed-cn": ["x"],
    });
  });

  test("may have every setting of etcd's sample file, removed ones included", () => {
    const { config, notices } = read(`
name: 'default'
data-dir:
snapshot-count: 10000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
cors:
discovery:
discovery-fallback: 'proxy'
discovery-srv:
initial-cluster:
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
client-transport-security:
  cert-file:
  client-cert-auth: false
  auto-tls: false
peer-transport-security:
  trusted-ca-file:
  allowed-cn:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`);
    expect(config).toMatchObject({
      name: "default",
      tlsMaxVersion: "TLS1.3",
      logOutputs: ["stderr"],
      strictReconfigCheck: false,
    });
    expect(notices.map(({ fields }) => fields)).toContainEqual({
      flag: "--proxy",
      ignored: "it was removed without a successor",
    });
  });

  test("causes a warning for each unknown key", () => {
    const { notices } = read("name: a\nsnapshot-cuont: 5\ncompaction: {mode: none}\n");
    const unknown = notices.filter(({ message }) => message.startsWith("unknown key"));
    expect(unknown.map(({ level, fields }) => [level, fields])).toEqual([
      ["warn", { path, line: 2, key: "snapshot-cuont" }],
      ["warn", { path, line: 3, key: "compaction" }],
    ]);
  });
});

const REFUSALS: readonly (readonly [text: string, reason: string])[] = [
  [
    "name: a\nsnapshot-count: many\n",
    'FILE:2: snapshot-count must be a whole number from 0 to 18446744073709551615, not the string "many": write only digits, without a unit or separators',
  ],
  [
    'snapshot-count: "5"\n',
    'FILE:1: snapshot-count must be a whole number from 0 to 18446744073709551615, not the string "5": write it without quotes',
  ],
  [
    "max-request-bytes: 8MB\n",
    'FILE:1: max-request-bytes must be a whole number from 0 to 18446744073709551615, not the string "8MB": write it in bytes, as 8000000',
  ],
  [
    "max-request-bytes: 8,000\n",
    'FILE:1: max-request-bytes must be a whole number from 0 to 18446744073709551615, not the string "8,000": write only digits, without a unit or separators',
  ],
  [
    "max-concurrent-streams: 4294967296\n",
    "FILE:1: max-concurrent-streams must be a whole number from 0 to 4294967295, not 4294967296: write a number in that range",
  ],
  [
    "backend-batch-interval: soon\n",
    'FILE:1: backend-batch-interval must be a duration, not the string "soon": write it with a unit, as in 100ms, 30s or 1h',
  ],
  [
    'pre-vote: "true"\n',
    'FILE:1: pre-vote must be true or false, not the string "true": write one of them, without quotes',
  ],
  [
    "auto-compaction-retention: 1\n",
    "FILE:1: auto-compaction-retention must be a string, not 1: put it in quotes",
  ],
  [
    "listen-peer-urls:\n  - http://127.0.0.1:1\n",
    "FILE:1: listen-peer-urls must be a string, not a list: write it as one comma-separated string",
  ],
  [
    "log-outputs: stdout\n",
    'FILE:1: log-outputs must be a list of strings, not the string "stdout": write [first, second]',
  ],
  [
    "\n\nlisten-client-urls: nonsense\n",
    "FILE:3: unexpected error setting up listen-client-urls: URL scheme must be http, https, unix, or unixs: nonsense",
  ],
  [
    "socket-options: all\n",
    'FILE:1: socket-options must be a mapping, not the string "all": write its settings under it, indented',
  ],
  [
    "socket-options:\n  reuse-port: 1\n",
    "FILE:1: reuse-port must be true or false, not 1: write one of them",
  ],
  [
    "discovery-config: {client: {secure: none}}\n",
    'FILE:1: secure must be a mapping, not the string "none": write its settings under it, indented',
  ],
  ["name: a\nNAME: b\n", "FILE:2: duplicate key: remove one of the two"],
  [
    "name: a\n---\nname: b\n",
    "FILE:2: a second YAML document starts here: the configuration must be a single document",
  ],
  ["- name\n", 'FILE:1: not a mapping: write one "name: value" per setting'],
  ["name: *nobody\n", "FILE: Unresolved alias (the anchor must be set before the alias): nobody"],
];

describe("a file is read however an editor has saved it:", () => {
  const text = "# a member\nname: Müller-1\nheartbeat-interval: 50\n";
  const [mark, swapped] = [Buffer.from([0xff, 0xfe]), Buffer.from([0xfe, 0xff])];
  test.each([
    ["UTF-8 with a mark", Buffer.from(`\ufeff${text}`)],
    ["UTF-16", Buffer.concat([mark, Buffer.from(text, "utf16le")])],
    ["UTF-16, the other way round", Buffer.concat([swapped, Buffer.from(text, "utf16le").swap16()])],
    ["no-break spaces of a web page", Buffer.from(text.replaceAll(": ", ":\u00a0"))],
    ["CRLF line endings", Buffer.from(text.replaceAll("\n", "\r\n"))],
    ["CR line endings", Buffer.from(text.replaceAll("\n", "\r"))],
  ])("%s", (_, bytes) => {
    expect(read(bytes).config).toMatchObject({ name: "Müller-1", heartbeatIntervalMs: 50 });
  });

  test("the error names the line of the first invalid byte, even after multibyte characters", () => {
    const bytes = Buffer.concat([
      Buffer.from(`# 💀\n${text}`),
      Buffer.from("wal-dir: M\xfcller\n", "latin1"),
    ]);
    expect(refusal(bytes)).toMatch(/^FILE:5: /);
  });

  test.each([
    ["Latin-1", Buffer.from(text, "latin1")],
    ["UTF-16 without a mark", Buffer.from(`#\n${text}`, "utf16le")],
  ])("%s is rejected by name", (_, bytes) => {
    expect(refusal(bytes)).toMatch(/^FILE:[12]: invalid leading UTF-8 octet: save the file as UTF-8$/);
  });
});

describe("an error gives the position, the cause and the remedy:", () => {
  test.each(REFUSALS)("%j", (text, reason) => {
    expect(refusal(text)).toBe(reason);
  });

  test.each(["name: a: b\n", "\tname: a\n", 'name: "a\n', '{"name": "a"', "name: !ours a\n"])(
    "%j",
    (text) => {
      expect(refusal(text)).toMatch(/^FILE:\d: invalid YAML or JSON: \w/);
    },
  );

  test("excessive alias expansion is rejected", () => {
    const level = (name: string, of: string) => `${name}: &${name} [${Array(9).fill(of).join(", ")}]\n`;
    const bomb = level("a", "x") + level("b", "*a") + level("c", "*b") + level("d", "*c");
    expect(refusal(bomb)).toBe("FILE: Excessive alias count indicates a resource exhaustion attack");
  });

  test("a missing file is reported", () => {
    const parsed = parseArguments(["--config-file", "/nonexistent/file"], {}, "0.0.0");
    expect(parsed).toMatchObject({ reason: "open /nonexistent/file: no such file or directory" });
  });
});
