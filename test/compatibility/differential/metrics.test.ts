// Every metric of etcd 3.7 is there under the same name, with the same type and the same labels, so that
// dashboards and alerts made for etcd find what they look for. Both members have served the same few calls
// before they are asked.

import { describe, expect, test } from "vitest";
import { Auth, KV, Lease } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { have, newMember, referenceRelease, type TargetName, TestClient } from "../../support/index.js";

/** What we do not have, and why. */
const ABSENT: readonly { reason: string; names: RegExp }[] = [
  { reason: "of the Go runtime", names: /^go_/ },
  { reason: "of the gRPC proxy, which is a process of its own here", names: /^etcd_grpc_proxy_/ },
];

interface Family {
  readonly type: string;
  readonly labels: readonly string[];
}

/** The metrics of an exposition by name. A histogram's own label `le` does not count. */
function familiesOf(text: string): Map<string, Family> {
  const types = new Map<string, string>();
  const labels = new Map<string, Set<string>>();
  for (const line of text.split("\n")) {
    const [, name, type] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== undefined) {
      types.set(name, type);
      labels.set(name, new Set());
      continue;
    }
    const [, sample, pairs] = /^(\w+)\{(.*)\} /.exec(line) ?? [];
    if (sample === undefined) continue;
    const family = types.has(sample) ? sample : sample.replace(/_(bucket|sum|count)$/, "");
    for (const [, label] of pairs.matchAll(/(\w+)="/g)) if (label !== "le") labels.get(family)?.add(label);
  }
  return new Map([...types].map(([name, type]) => [name, { type, labels: [...labels.get(name)!].sort() }]));
}

/** Samples that tell how much clients have asked for, and so are the same after the same work. */
const WORK =
  /^etcd_(?:mvcc_(?:put|delete)_total|debugging_mvcc_total_put_size_in_bytes|server_(?:slow_)?read_indexes(?:_failed)?_total|server_request_duration_seconds_count\{.*type="(?!Cluster)\w+"\}) \d+$/gm;

async function scrape(target: TargetName): Promise<{ families: Map<string, Family>; work: string[] }> {
  const member = newMember(target, ["--metrics", "extensive"]);
  try {
    await member.start();
    const client = new TestClient(member.endpoint);
    const key = Buffer.from("a");
    await client.must(KV.method.put, { key, value: key });
    await client.must(KV.method.range, { key });
    await client.must(KV.method.put, { key: Buffer.from("b"), value: key });
    await client.must(KV.method.deleteRange, { key, rangeEnd: Buffer.from("c") });
    await client.must(KV.method.deleteRange, { key });
    await client.unary(KV.method.range, { key, revision: 99n });
    await client.unary(KV.method.put, { key, lease: 1n });
    await client.unary(Lease.method.leaseRevoke, { ID: 1n });
    await client.must(Auth.method.roleAdd, { name: "r" });
    await client.must(Auth.method.authStatus, {});
    client.close();
    const text = await (await fetch(`http://${member.endpoint}/metrics`)).text();
    return { families: familiesOf(text), work: text.match(WORK)!.sort() };
  } finally {
    await member.destroy();
  }
}

describe.runIf(have("reference") && referenceRelease() === "3.7")("metrics", () => {
  test("every metric of the reference exists, with its type and labels, and counts the same work", async () => {
    const [ours, reference] = await Promise.all([scrape("process"), scrape("reference")]);
    expect(ours.work).toEqual(reference.work);
    const wanted = [...reference.families].filter(([name]) => !ABSENT.some(({ names }) => names.test(name)));
    const found = wanted.map(([name]) => [name, ours.families.get(name)]);
    expect(found).toEqual(wanted);
  });
});
