// The lower bound for the cost of a list: the CPU time that a bare Node TLS server needs to send as many bytes
// to a client on loopback.

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:tls";
import { TLS_CIPHER } from "./load.mjs";

const CHUNK = randomBytes(1_000_000);

/** @param {{cert: string, key: string}} files in PEM @returns {Promise<number>} seconds of CPU time */
export async function sendByBareTls(files, bytes) {
  const [key, cert] = [files.key, files.cert].map((file) => readFileSync(file, "utf8"));
  const server = createServer({ key, cert }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const options = { port: server.address().port, host: "127.0.0.1", ca: cert, ciphers: TLS_CIPHER };
  const client = spawn(process.execPath, [
    "-e",
    `require("tls").connect(${JSON.stringify(options)}).resume()`,
  ]);
  const [socket] = await once(server, "secureConnection", { signal: AbortSignal.timeout(30_000) });
  const before = process.cpuUsage();
  for (let sent = 0; sent < bytes; sent += CHUNK.length)
    if (!socket.write(CHUNK)) await once(socket, "drain");
  const { user, system } = process.cpuUsage(before);
  socket.end();
  await once(client, "exit");
  server.close();
  return (user + system) / 1e6;
}
