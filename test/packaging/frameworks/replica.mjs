// One running process of an application, with everything that it has printed.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const REQUEST_MS = 30_000;

/**
 * Polls until `check` returns a truthy value. An exception counts as false, and is reported if time runs out.
 * @returns the milliseconds that it took
 */
export async function eventually(what, limitMs, check) {
  const began = performance.now();
  let cause;
  while (performance.now() - began < limitMs) {
    try {
      if (await check()) return performance.now() - began;
    } catch (error) {
      cause = error;
    }
    await sleep(20);
  }
  throw new Error(`not within ${limitMs} ms: ${what}`, { cause });
}

async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

export class Replica {
  output = "";
  hasExited = false;

  constructor(name, port, child) {
    Object.assign(this, { name, port, child });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (this.output += chunk));
    child.once("close", () => (this.hasExited = true));
  }

  /** @param args the arguments of `node` */
  static async launch(name, args, cwd, env) {
    const port = await freePort();
    return new Replica(
      name,
      port,
      spawn(process.execPath, args, { cwd, env: { ...env, NAME: name, PORT: port } }),
    );
  }

  request(path, method = "GET") {
    return fetch(`http://127.0.0.1:${this.port}${path}`, { method, signal: AbortSignal.timeout(REQUEST_MS) });
  }

  /** Calls a route that must succeed, and returns its JSON. */
  async call(route, method) {
    const response = await this.request(`/api/${route}`, method);
    if (!response.ok) throw new Error(`${route} of ${this.name} responded with ${response.status}`);
    return response.json();
  }
}
