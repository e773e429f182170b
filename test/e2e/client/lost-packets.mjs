// The scenario of lost-packets.test.ts, which runs in its own network namespace: `node lost-packets.mjs
// DIRECTORY`. It starts three members, each in a further namespace, and a client whose streams go to the
// first one. All packets from and to that member are then silently dropped.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { Client, Session, utf8Text } from "etcd-ts";

const PLACES = [1, 2, 3];
const ETCD = resolve(import.meta.dirname, "../../../bin/etcd");
const TTL = 10;
/** Waits for the cable, and becomes the member. */
const ENTER = `echo ready; read go
ip link set lo up; ip link set eth0 up
ip address add 10.0.$0.2/24 dev eth0; ip route add default via 10.0.$0.1
exec "$@"`;
/** A queue that takes nothing. */
const DROP_ALL = ["root", "pfifo", "limit", "0"];

const run = (program, ...args) => execFileSync(program, args, { stdio: ["ignore", "ignore", "inherit"] });
const endpoint = (place) => `http://10.0.${place}.2:2379`;
const peer = (place) => `http://10.0.${place}.2:2380`;

async function start(place) {
  const flags = {
    name: `m${place}`,
    "data-dir": join(process.argv[2], `m${place}`),
    "listen-client-urls": endpoint(place),
    "advertise-client-urls": endpoint(place),
    "listen-peer-urls": peer(place),
    "initial-advertise-peer-urls": peer(place),
    "initial-cluster": PLACES.map((one) => `m${one}=${peer(one)}`).join(),
    "log-level": "error",
  };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const command = ["--net", "sh", "-ec", ENTER, place, process.execPath, ETCD, ...args].map(String);
  const { pid, stdin, stdout } = spawn("unshare", command, { stdio: ["pipe", "pipe", "inherit"] });
  await once(stdout, "data");
  run("ip", "link", "add", `m${place}`, "type", "veth", "peer", "name", "eth0", "netns", String(pid));
  run("ip", "address", "add", `10.0.${place}.1/24`, "dev", `m${place}`);
  run("ip", "link", "set", `m${place}`, "up");
  stdin.end("go\n");
  return pid;
}

/** A leader that is cut off is replaced first. */
async function write() {
  for (;;) {
    try {
      return await others.kv.put("event", "seen", { timeoutMs: 2000, repeatable: true });
    } catch (error) {
      if (!error.retryable) throw error;
    }
  }
}

writeFileSync("/proc/sys/net/ipv4/ip_forward", "1");
const [first] = await Promise.all(PLACES.map(start));

// Without pings, so that nothing but the client's own look at its members can tell that one is gone.
const client = new Client({ endpoints: [endpoint(1)], unreachableAfterMs: Infinity, keepaliveMs: 0 });
const session = await Session.create(client, { ttl: TTL });
const events = client.watch.create("event", { createdNotify: true })[Symbol.asyncIterator]();
await events.next();
client.setEndpoints(PLACES.map(endpoint));
const others = new Client({ endpoints: [2, 3].map(endpoint) });

run("tc", "qdisc", "add", "dev", "m1", ...DROP_ALL);
run("nsenter", "--target", String(first), "--net", "tc", "qdisc", "add", "dev", "eth0", ...DROP_ALL);
const cutAt = performance.now();
const took = () => Math.round(performance.now() - cutAt);

const reads = Promise.all(PLACES.map(() => client.kv.get("event", { timeoutMs: 20_000 }))).then(took);
await write();
const { value } = await events.next();
const eventMs = took();
// Its renewals have moved too when it has more time left than a lease that was renewed last before the cut.
while ((await others.lease.timeToLive(session.lease)).ttl < TTL - 1 && !session.lost.aborted) await pause(50);

console.log(
  JSON.stringify({
    event: utf8Text(value.events[0].kv.value),
    isSessionKept: !session.lost.aborted,
    ms: { event: eventMs, reads: await reads },
  }),
);
process.exit();
