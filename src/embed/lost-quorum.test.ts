// A member without a quorum holds calls, as etcd does, unless they have the `hasleader` metadata. Go's client
// and Patroni count on that. The calls go through the JSON gateway, which retries nothing.

import { expect, test } from "vitest";
import { until } from "#testing";
import { Etcd } from "./etcd.js";

const key = btoa("key");
const CALLS = {
  "kv/put": { key },
  "kv/range": { key },
  "kv/txn": { success: [{ request_range: { key } }] },
  "lease/grant": { TTL: 600 },
  "lease/keepalive": { ID: 5 },
  "lease/timetolive": { ID: 5 },
  "auth/status": {},
};

test("calls outlast a short loss of quorum, and only those with hasleader fail fast", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const leader = await cluster.leader();
  const url = `http://${cluster.endpoints[leader].replace(/^http:\/\//, "")}`;
  const post = async (path: string, request: object, headers = {}): Promise<string> => {
    const response = await fetch(`${url}/v3/${path}`, {
      method: "POST",
      headers,
      body: JSON.stringify(request),
    });
    const text = await response.text();
    return response.ok ? "ok" : (/"message":"([^"]*)"/.exec(text)?.[1] ?? text);
  };
  const postAll = (headers = {}): Promise<string[]> =>
    Promise.all(Object.entries(CALLS).map(([path, request]) => post(path, request, headers)));
  expect(await post("lease/grant", { ID: 5, TTL: 600 })).toBe("ok");

  cluster.partition([leader]);
  // A leader that steps down for lack of a quorum knows from then on that it is partitioned.
  await until(async () =>
    (await (await fetch(`${url}/metrics`)).text()).includes("\netcd_server_has_leader 0"),
  );
  const held = postAll();
  expect(new Set(await postAll({ "Grpc-Metadata-hasleader": "true" }))).toEqual(
    new Set(["etcdserver: no leader"]),
  );
  cluster.heal();
  expect(await held).toEqual(Object.keys(CALLS).map(() => "ok"));
});

test("calls with hasleader do not fail during a leadership transfer", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true, settings: { electionTimeoutMs: 4000 } });
  const urls = cluster.endpoints.map((endpoint) => `http://${endpoint.replace(/^http:\/\//, "")}`);
  const post = (member: number, path: string, request: object): Promise<Response> =>
    fetch(`${urls[member]}/v3/${path}`, {
      method: "POST",
      headers: { "Grpc-Metadata-hasleader": "true" },
      body: JSON.stringify(request),
    });
  const clientOf = (member: number) => cluster.client({ endpoints: [cluster.endpoints[member % 3]] });
  for (const member of [0, 1, 2]) await clientOf(member).kv.get("k");
  const results = new Set<string>();
  let isTransferring = true;
  const readers = urls.map(async (_, member) => {
    while (isTransferring) {
      const response = await post(member, "kv/range", { key, serializable: true });
      const text = await response.text();
      results.add(response.ok ? "ok" : text);
    }
  });
  try {
    for (let i = 0; i < 5; i++) {
      const leader = await cluster.leader();
      const { memberId } = (await clientOf(leader + 1).kv.get("k")).header;
      await clientOf(leader).maintenance.moveLeader(memberId);
    }
  } finally {
    isTransferring = false;
    await Promise.all(readers);
  }
  expect([...results]).toEqual(["ok"]);
});
