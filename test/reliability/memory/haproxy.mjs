// Puts HAProxy in front of a member. It stops all streams of a client when one of them has no window.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const START_MS_MAX = 20_000;

/**
 * @param {string} directory for its configuration
 * @param {number} memberPort
 * @param {boolean} isHttp2 whether both sides speak HTTP/2 instead of HTTP/1.1
 * @returns {Promise<{port: number, stop(): Promise<unknown>}>}
 */
export async function startHaproxy(directory, memberPort, isHttp2) {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  const file = join(directory, "haproxy.cfg");
  const protocol = isHttp2 ? "proto h2" : "";
  writeFileSync(
    file,
    `global
  maxconn 4000
  tune.h2.max-concurrent-streams 1000
listen etcd
  mode http
  timeout connect 10s
  timeout client 1h
  timeout server 1h
  bind 127.0.0.1:${port} ${protocol}
  server member 127.0.0.1:${memberPort} ${protocol}
`,
  );
  const child = spawn("haproxy", ["-db", "-f", file], { stdio: "inherit" });
  await once(child, "spawn");
  const exited = once(child, "exit");
  const stop = () => {
    child.kill("SIGKILL");
    return exited;
  };
  for (const endMs = performance.now() + START_MS_MAX; ; await sleep(50)) {
    const socket = connect(port, "127.0.0.1");
    try {
      await once(socket, "connect");
      socket.destroy();
      return { port, stop };
    } catch (error) {
      if (child.exitCode === null && performance.now() < endMs) continue;
      await stop();
      throw new Error("HAProxy does not listen", { cause: error });
    }
  }
}
