// The driver for the JSON gateway. It calls the first endpoint with Node's `fetch`.

import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { login, serve, urls } from "./serve.mjs";

const headers = {};

await serve({
  async connect(reply) {
    delete headers.authorization;
    if (login) {
      const { token } = await call("auth/authenticate", { name: login.username, password: login.password });
      headers.authorization = token;
    }
    reply("ok");
  },
  async put(reply, key, size) {
    const { header } = await call("kv/put", {
      key: btoa(key),
      value: Buffer.alloc(size, "x").toString("base64"),
    });
    reply(`ok ${header.revision}`);
  },
  async list(reply, prefix) {
    const { kvs = [] } = await call("kv/range", rangeOf(prefix));
    reply(`ok ${kvs.reduce((sum, { value }) => sum + Buffer.byteLength(value, "base64"), 0)}`);
  },
  async watch(reply, prefix, revision) {
    const { body } = await post("watch", {
      create_request: { ...rangeOf(prefix), start_revision: revision },
    });
    for await (const line of createInterface(Readable.fromWeb(body).on("error", console.error)).on(
      "error",
      console.error,
    )) {
      const { result } = JSON.parse(line);
      if (result === undefined || result.canceled) throw new Error(line);
      if (result.created) reply("ok");
      for (const { kv } of result.events ?? [])
        reply(`item ${kv.mod_revision} ${Buffer.byteLength(kv.value, "base64")}`);
    }
    reply("error the watch was closed");
  },
  async lease(reply, key, ttl) {
    const { ID } = await call("lease/grant", { TTL: ttl });
    await call("kv/put", { key: btoa(key), lease: ID });
    reply("ok");
    for (;;) {
      await call("lease/keepalive", { ID })
        .then(({ result }) => reply(`item ${result.TTL ?? 0}`))
        .catch((error) => console.error(`a renewal failed: ${error}`));
      await sleep((1000 * ttl) / 6);
    }
  },
});

/** @param {string} path @param {object} request @returns {Promise<Response>} */
async function post(path, request) {
  const response = await fetch(`${urls[0]}/v3/${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
  return response;
}

/** @param {string} path @param {object} request @returns {Promise<any>} */
async function call(path, request) {
  return (await post(path, request)).json();
}

/** @param {string} prefix @returns {{ key: string, range_end: string }} */
function rangeOf(prefix) {
  return { key: btoa(prefix), range_end: btoa(`${prefix}~`) };
}
