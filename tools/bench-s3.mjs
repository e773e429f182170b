#!/usr/bin/env node
// Counts the S3 requests of a cluster with --backup-continuous, idle and busy, and those of undoing the
// deletion of one key from an archive of 900 segments. The S3 server is a counting one in this process, and the
// AWS SDK is the one that scripts/s3 installs.
//
//   node tools/bench-s3.mjs [--bin DIRECTORY with etcd and etcdctl] [--minutes N of each phase, default 5]
//                           [--members N, default 3]

import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs, promisify } from "node:util";
import { catalogOf, chainFrom } from "../dist/backup/archive/catalog.js";
import { segmentPath } from "../dist/backup/archive/names.js";
import { decodeSegment, encodeSegment, entryChecksum } from "../dist/backup/archive/segment.js";
import { newMember, newPlaces } from "../test/support/harness.mjs";

const SEGMENTS = 900;
const PUT_INTERVAL_MS = 50;
const WAIT_MS = 180_000;
/** Every member has made its first check for a backup by then. */
const SETTLE_MS = 130_000;

const { values } = parseArgs({
  options: {
    bin: { type: "string", default: fileURLToPath(new URL("../bin", import.meta.url)) },
    members: { type: "string", default: "3" },
    minutes: { type: "string", default: "5" },
  },
});
const minutes = Number(values.minutes);
/** The content by key, in the only bucket. */
const objects = new Map();
const parts = new Map();
let counts = {};
/** Only the requests for this prefix are counted. */
let counted = "live";

const s3 = createServer(async (request, response) => {
  const content = await buffer(request);
  const [kind, status, body = ""] = serve(request, content);
  // With any other ETag, a member confirms each upload by a listing.
  const ETag = `"${createHash("md5").update(content).digest("hex")}"`;
  if (request.url.includes(counted)) counts[kind] = (counts[kind] ?? 0) + 1;
  response.writeHead(status, { ETag, "Content-Length": Buffer.byteLength(body) }).end(body);
});
const env = {
  NODE_PATH: join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "etcd-test-s3/node_modules"),
  PATH: process.env.PATH,
  AWS_ENDPOINT_URL: `http://127.0.0.1:${await listen(s3)}`,
  AWS_ACCESS_KEY_ID: "dummy",
  AWS_SECRET_ACCESS_KEY: "dummy",
  AWS_REGION: "us-east-1",
  AWS_EC2_METADATA_DISABLED: "true",
};
const directory = mkdtempSync(join(tmpdir(), "bench-s3-"));
const names = Array.from({ length: Number(values.members) }, (_, i) => `m${i + 1}`);
const members = (await newPlaces(names)).map(start);
try {
  await until(() => [...objects.keys()].some((key) => key.endsWith(".ref")));
  await sleep(SETTLE_MS);
  await measure("idle, per minute", minutes, () => sleep(minutes * 60_000));
  const { header } = await put("precious");
  await measure("busy, per minute", minutes, keepBusy);
  await measureUndo(Number(header.revision));
} finally {
  await Promise.all(members.map((member) => member.destroy()));
  s3.close();
  rmSync(directory, { recursive: true });
}

async function measure(title, divisor, work) {
  counts = {};
  await work();
  const figure = (kind) => `${kind} ${Number(((counts[kind] ?? 0) / divisor).toFixed(1))}`;
  console.log(`${title}: ${["LIST", "PUT", "GET", "DELETE"].map(figure).join(", ")}`);
}

async function keepBusy() {
  for (const end = Date.now() + minutes * 60_000; Date.now() < end; await sleep(PUT_INTERVAL_MS))
    await put(`key${Date.now() % 100}`);
}

async function measureUndo(createdAt) {
  const revision = Number((await call("kv/deleterange", { key: btoa("precious") })).header.revision);
  if (revision - createdAt < SEGMENTS) throw new Error("there were too few writes: raise --minutes");
  await call("kv/compaction", { revision, physical: true });
  await until(() => archive().spans.at(-1).to.revision >= revision);
  const count = copyInSmallSegments();
  counted = "copy";
  const flags = [`--to-revision=${revision - 1}`, "--from=s3://bucket/copy", "--command-timeout=5m", "--yes"];
  const command = [join(values.bin, "etcdctl"), `--endpoints=${members[0].clientUrl}`, "undo", "precious"];
  await measure(`undo of one key from ${count} segments`, 1, () =>
    promisify(execFile)(process.execPath, [...command, ...flags], { env }),
  );
  if ((await call("kv/range", { key: btoa("precious") })).count !== "1") throw new Error("undo has failed");
}

function archive() {
  const keys = [...objects.keys()].filter((key) => key.startsWith("live/"));
  return catalogOf(keys.map((key) => ({ name: key.slice("live/".length), bytes: 0 }))).at(-1);
}

/** The members would need an hour for so many segments, so their entries are divided again. */
function copyInSmallSegments() {
  const history = archive();
  for (const [key, content] of [...objects])
    if (!key.endsWith(".seg")) objects.set(key.replace("live/", "copy/"), content);
  const files = chainFrom(history, history.bases[0].index);
  const read = files.map((file) => decodeSegment(objects.get(`live/${file.path}`), file));
  const byIndex = new Map(read.flatMap(({ entries }) => entries.map((entry) => [entry.index, entry])));
  const [all, allMarks] = [[...byIndex.values()], read.flatMap(({ marks }) => marks)];
  const archivePath = files[0].path.split("/").slice(0, 2).join("/");
  let [previous, start, sequence] = [read[0].previous, 0, 0];
  for (const [at, entry] of all.entries()) {
    if (entry.data.length === 0 || at + 1 < ((sequence + 1) * all.length) / SEGMENTS) continue;
    const entries = all.slice(start, at + 1);
    const [first, last, checksum] = [entries[0].index, entry.index, entryChecksum(entry)];
    const marks = allMarks.filter(({ index }) => first <= index && index <= last);
    const { revision, timeMs } = allMarks.findLast(({ index }) => index <= last) ?? history.bases[0];
    const facts = { sequence: ++sequence, first, last, revision, timeMs, checksum, writer: "1" };
    const path = segmentPath(archivePath, facts);
    objects.set(`copy/${path}`, Buffer.from(encodeSegment({ path, previous, entries, marks })));
    [previous, start] = [checksum, at + 1];
  }
  return sequence;
}

/** Returns the kind of the request, and the status and body of its response. */
function serve({ method, url }, body) {
  const { pathname, searchParams: query } = new URL(url, "http://s3");
  const key = decodeURIComponent(pathname).replace(/^\/bucket\/?/, "");
  if (query.has("list-type")) return ["LIST", 200, listing(query.get("prefix") ?? "")];
  if (method === "GET") return objects.has(key) ? ["GET", 200, objects.get(key)] : ["GET", 404];
  if (method === "DELETE") {
    if (!query.has("uploadId")) objects.delete(key);
    return ["DELETE", 204];
  }
  const id = query.get("uploadId");
  if (query.has("uploads")) {
    parts.set(String(parts.size), []);
    return ["PUT", 200, `<Result><UploadId>${parts.size - 1}</UploadId></Result>`];
  }
  if (query.has("partNumber")) parts.get(id).push(body);
  else objects.set(key, id === null ? body : Buffer.concat(parts.get(id)));
  return ["PUT", 200, method === "POST" ? "<Result><ETag>tag</ETag></Result>" : ""];
}

/** No directory of the archive has more than the 1000 entries of one page. */
function listing(prefix) {
  const entries = new Set();
  for (const key of [...objects.keys()].filter((one) => one.startsWith(prefix)).sort()) {
    const slash = key.indexOf("/", prefix.length);
    entries.add(
      slash < 0
        ? `<Contents><Key>${key}</Key><Size>${objects.get(key).length}</Size></Contents>`
        : `<CommonPrefixes><Prefix>${key.slice(0, slash + 1)}</Prefix></CommonPrefixes>`,
    );
  }
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${[...entries].join("")}</ListBucketResult>`;
}

function start(place) {
  // `env -i` keeps the AWS settings of this machine from the member.
  const variables = Object.entries(env).map((pair) => pair.join("="));
  const command = ["env", "-i", ...variables, process.execPath, join(values.bin, "etcd")];
  const flags = ["--backup-url=s3://bucket/live", "--backup-continuous", "--log-level=error"];
  const member = newMember({ command }, flags, undefined, place);
  member.launch().child.stderr.pipe(process.stderr);
  return member;
}

function put(key) {
  return call("kv/put", { key: btoa(key), value: btoa("value") });
}

async function call(path, request) {
  const response = await fetch(`${members[0].clientUrl}/v3/${path}`, {
    method: "POST",
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}

async function until(condition) {
  for (const end = Date.now() + WAIT_MS; !condition(); await sleep(200))
    if (Date.now() > end) throw new Error(`timed out waiting for ${condition}`);
}

async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}
