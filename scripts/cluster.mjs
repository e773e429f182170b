#!/usr/bin/env node
// `npm run cluster [-- --port 2379]` runs a three-member cluster on this machine, and merges the members'
// logs. Typing a member's number and Enter kills it, and doing so again restarts it. Ctrl-C stops all members
// and removes their data.
//
// The client ports are those of etcd's own Procfile: 2379, 22379 and 32379. If any of them or of the adjacent
// peer ports is in use, the next free set of ports is used.

import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";

const OFFSETS = [0, 20_000, 30_000];
const ROWS_TRIED = 50;
const FIELD_CHARS_MAX = 60;
const COLOURS = ["\x1b[36m", "\x1b[33m", "\x1b[35m"];
const LEVEL_COLOURS = { warn: "\x1b[1m", error: "\x1b[31m", fatal: "\x1b[31m" };
const etcd = resolve(import.meta.dirname, "../bin/etcd");
const { values } = parseArgs({ options: { port: { type: "string", default: "2379" } } });

const first = await findPorts(Number(values.port));
const directory = mkdtempSync(join(tmpdir(), "etcd-cluster-"));
const members = OFFSETS.map((offset, i) => ({
  name: `infra${i + 1}`,
  colour: COLOURS[i],
  client: `http://127.0.0.1:${first + offset}`,
  peer: `http://127.0.0.1:${first + offset + 1}`,
  process: undefined,
  isReady: false,
}));
/** Maps member IDs, as found in the logs, to the names that are printed instead. */
const names = new Map();
let isIntroduced = false;
let isStopping = false;

for (const member of members) start(member);
process.on("SIGINT", stop);
process.on("SIGTERM", stop);
// The terminal was closed, or the reader of our output has exited.
process.on("SIGHUP", stop);
process.stdout.on("error", stop);
const input = createInterface({ input: process.stdin });
input.on("line", toggle);
input.on("SIGINT", stop);

/** Returns the first client port of a set of ports that are all free. */
async function findPorts(from) {
  for (let port = from; port < from + 2 * ROWS_TRIED; port += 2) {
    const row = OFFSETS.flatMap((offset) => [port + offset, port + offset + 1]);
    if ((await Promise.all(row.map(isFree))).every(Boolean)) return port;
  }
  console.error(`cluster: no free ports from ${from} on; choose others with --port`);
  process.exit(1);
}

function isFree(port) {
  return new Promise((done) => {
    const server = createServer().once("error", () => done(false));
    server.listen(port, "127.0.0.1", () => server.close(() => done(true)));
  });
}

function start(member) {
  const { name, client, peer } = member;
  // biome-ignore format: one flag a line
  const flags = [
    "--name", name,
    "--data-dir", join(directory, name),
    "--listen-client-urls", client,
    "--advertise-client-urls", client,
    "--listen-peer-urls", peer,
    "--initial-advertise-peer-urls", peer,
    "--initial-cluster", members.map((other) => `${other.name}=${other.peer}`).join(","),
    "--initial-cluster-token", "local-cluster",
  ];
  // The member gets its own process group, so that Ctrl-C reaches only this script, which stops each member
  // once.
  const options = { stdio: ["ignore", "ignore", "pipe"], detached: true };
  const child = spawn(process.execPath, [etcd, ...flags], options);
  member.process = child;
  createInterface({ input: child.stderr }).on("line", (line) => log(member, line));
  child.once("exit", (code, signal) => ended(member, signal ?? `code ${code}`));
}

function log(member, line) {
  const { level, ts, msg, caller: _caller, ...fields } = parse(line);
  if (fields["local-member-id"] !== undefined) names.set(fields["local-member-id"], member.name);
  const pairs = Object.entries(fields).map(
    ([name, value]) => ` ${name}=${name === "data-dir" ? value : short(value)}`,
  );
  const time = typeof ts === "string" ? ts.slice(11, 23) : "";
  say(member, `${time} ${paint(LEVEL_COLOURS[level] ?? "", msg)}${paint("\x1b[2m", pairs.join(""))}`);
  if (msg !== "ready to serve client requests") return;
  member.isReady = true;
  if (!isIntroduced && members.every(({ isReady }) => isReady)) introduce();
}

function parse(line) {
  try {
    return JSON.parse(line);
  } catch {
    return { msg: line }; // Node's own crash output is not JSON.
  }
}

function short(value) {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length > FIELD_CHARS_MAX ? `${text.slice(0, FIELD_CHARS_MAX)}...` : text;
}

function introduce() {
  isIntroduced = true;
  const endpoints = members.map(({ client }) => client.slice("http://".length)).join(",");
  console.log(`
Three members serve clients at ${endpoints}

  bin/etcdctl --endpoints ${endpoints} endpoint status -w table

1, 2 or 3 and Enter kills that member, and starts it again; ctrl-C stops all
`);
}

function toggle(line) {
  const member = members[Number(line) - 1];
  if (member === undefined || isStopping) return;
  if (member.process === undefined) start(member);
  else member.process.kill("SIGKILL");
}

function ended(member, how) {
  member.process = undefined;
  say(member, `ended: ${how}`);
  // A member that cannot start, as when another program has just taken its port, ends the whole cluster.
  if (!isIntroduced && !isStopping && how !== "SIGKILL") {
    process.exitCode = 1;
    return stop();
  }
  if (!isStopping || members.some((other) => other.process !== undefined)) return;
  rmSync(directory, { recursive: true, force: true });
  process.exit();
}

function stop() {
  if (isStopping) return;
  isStopping = true;
  input.close();
  for (const member of members) member.process?.kill("SIGTERM");
  if (members.every((member) => member.process === undefined)) ended(members[0], "already");
}

function say({ name, colour }, text) {
  let named = text;
  for (const [id, other] of names) named = named.replaceAll(id, other);
  console.log(`${paint(colour, name)} ${named}`);
}

function paint(colour, text) {
  return process.stdout.isTTY && colour !== "" ? `${colour}${text}\x1b[0m` : text;
}
