// Members in this process, on real disks and sockets, for the tests of `etcdutl recover` and `snapshot restore`.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Etcd } from "#embed";
import { ZapShapedLogger } from "#observability";
import { freePort, until } from "#testing";
import { runEtcdutl } from "./run.js";

export let root = "";
export let urls: string[] = [];
export const running = new Map<number, Etcd>();

export async function setUp(): Promise<void> {
  root = mkdtempSync(join(tmpdir(), "etcd-recover-"));
  urls = [];
  for (let i = 0; i < 3; i++) urls.push(`http://127.0.0.1:${await freePort()}`);
}

export async function tearDown(): Promise<void> {
  await stop(...running.keys());
  rmSync(root, { recursive: true, force: true });
}

export const path = (name: string): string => join(root, name);

export async function start(i: number, list: number[], more = {}): Promise<ReturnType<Etcd["client"]>> {
  const config = {
    name: `m${i}`,
    dataDir: path(`d${i}`),
    initialCluster: list.map((n) => `m${n}=${urls[n]}`).join(),
    listenPeerUrls: [urls[i]],
    initialAdvertisePeerUrls: [urls[i]],
    listenClientUrls: ["http://127.0.0.1:0"],
    heartbeatIntervalMs: 50,
    electionTimeoutMs: 500,
    ...more,
  };
  const member = await Etcd.start(config, { logger: new ZapShapedLogger("error", "json", { write() {} }) });
  running.set(i, member);
  await until(() => member["server"].history.current !== null);
  return member.client();
}

export async function stop(...places: number[]): Promise<void> {
  await Promise.all(places.map((i) => running.get(i)?.stop()));
  for (const i of places) running.delete(i);
}

export async function etcdutl(...args: string[]): Promise<string> {
  let text = "";
  const write = (chunk: string | Uint8Array) => {
    text += chunk;
  };
  const code = await runEtcdutl(args, {
    out: write,
    err: write,
  });
  return `${text}exit ${code}`;
}

/** The ways in which a process can respond at a member's address without saying what it is. */
export const REJECTIONS: Readonly<Record<string, (socket: Socket) => void>> = {
  "HTTP 401": (socket) => socket.resume().end("HTTP/1.1 401 Unauthorized\r\nConnection: close\r\n\r\n"),
  "a stalled member": (socket) => socket.resume(),
  "another protocol": (socket) => socket.resume().end("SSH-2.0\r\n"),
};

/** What a TCP proxy does in front of a dead member. */
export const PROXIES: Readonly<Record<string, (socket: Socket) => void>> = {
  "a closed connection": (socket) => socket.destroy(),
  "a reset": (socket) => socket.resetAndDestroy(),
  "a closed connection after its retries": (socket) => void socket.setTimeout(1500, () => socket.destroy()),
};

/** Runs `work` while `onConnection` serves the peer URL of member `i`. */
export async function beside<T>(
  i: number,
  onConnection: (socket: Socket) => void,
  work: () => Promise<T>,
): Promise<T> {
  const server = createServer((socket) => onConnection(socket.on("error", () => {})));
  await once(server.listen(Number(new URL(urls[i]).port), "127.0.0.1"), "listening");
  return work().finally(() => once(server.close(), "close"));
}

export async function keysOf(i: number): Promise<string[]> {
  const { kvs } = await running.get(i)!.client().kv.get("", { prefix: true });
  return kvs.map(({ key }) => Buffer.from(key).toString());
}
