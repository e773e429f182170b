// The client of the Next.js application. Next.js bundles this module, and the package, once for the page, once
// for the routes and once for instrumentation.js. ../run.mjs describes the routes.

import { Client, compare, op, utf8Text } from "etcd-ts";

export function client() {
  globalThis.etcd ??= new Client({ endpoints: [process.env.ETCD] });
  return globalThis.etcd;
}

export async function flag() {
  globalThis.config ??= client().view("config/");
  return (await globalThis.config).get("config/flag");
}

export async function countVisit() {
  for (;;) {
    const [before] = (await client().kv.get("visits")).kvs;
    const visits = before === undefined ? 1 : Number(utf8Text(before.value)) + 1;
    const { succeeded } = await client().kv.txn({
      compare: [compare.modRevision("visits", "=", before?.modRevision ?? 0)],
      success: [op.put("visits", String(visits))],
    });
    if (succeeded) return visits;
  }
}
