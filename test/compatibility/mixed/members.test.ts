// Replaces all members of a running cluster, one after the other. Go members are replaced with etcd-ts
// members, and vice versa.

import { afterEach, expect, test } from "vitest";
import { rpcpb } from "#proto";
import { have, referenceRelease, type TargetName, TestClient, TestCluster } from "../../support/index.js";

const { KV } = rpcpb;
const OTHER = { process: "reference", reference: "process" } as const;
/** Members of etcd 3.5 join no cluster that began with version 3.7. */
const FIRST: readonly TargetName[] = referenceRelease() === "3.7" ? ["process", "reference"] : ["reference"];

let cluster: TestCluster | undefined;
afterEach(() => cluster?.destroy());

test.runIf(have("reference")).for(FIRST)(
  "a cluster whose members began with kind %s keeps its quorum and its keys",

  async (first) => {
    const running = await TestCluster.start([first, first, first], ["--strict-reconfig-check=false"]);
    cluster = running;
    const keys: string[] = [];
    const checkAll = async (): Promise<void> => {
      for (const { endpoint } of running.members) {
        const client = new TestClient(endpoint);
        keys.push(`k${keys.length}`);
        await client.must(KV.method.put, { key: Buffer.from(keys.at(-1)!) });
        const all = { key: Buffer.from("k"), rangeEnd: Buffer.from("l"), countOnly: true };
        expect((await client.must(KV.method.range, all)).count).toBe(BigInt(keys.length));
        client.close();
      }
    };
    for (const kind of [OTHER[first], first, OTHER[first], first]) {
      await running.add(kind);
      await checkAll();
      await running.remove(0, running.members[1]);
      await checkAll();
    }
    const [lost] = running.members.splice(0, 1);
    await lost.stop();
    await lost.destroy();
    await checkAll();
  },
);

test.runIf(have("reference"))(
  "a learner whose URLs are updated stays a learner on every member",
  async () => {
    const running = await TestCluster.start(
      ["process", "reference", "reference"],
      ["--strict-reconfig-check=false"],
    );
    cluster = running;
    const { memberAdd, memberList, memberUpdate } = rpcpb.Cluster.method;
    const clients = running.endpoints.map((endpoint) => new TestClient(endpoint));
    const added = await clients[0].must(memberAdd, { peerURLs: ["http://127.0.0.1:1"], isLearner: true });
    await clients[0].must(memberUpdate, { ID: added.member!.ID, peerURLs: ["http://127.0.0.1:2"] });
    for (const client of clients) {
      const { members } = await client.must(memberList, { linearizable: true });
      const learners = members.filter(({ isLearner }) => isLearner);
      expect(learners.map(({ peerURLs }) => peerURLs)).toEqual([["http://127.0.0.1:2"]]);
      client.close();
    }
  },
);

test.runIf(have("reference")).for(["reference", "process"] as const)(
  "a peer URL that Go cannot parse is rejected only beside a Go member: kind %s",
  async (kind) => {
    const running = await TestCluster.start(["process", kind], ["--strict-reconfig-check=false"]);
    cluster = running;
    const { memberAdd, memberRemove, memberUpdate } = rpcpb.Cluster.method;
    const client = new TestClient(running.endpoints[0]);
    const peerURLs = ["http://[127.0.0.1]:2"];
    const added = await client.must(memberAdd, { peerURLs: ["http://127.0.0.1:1"], isLearner: true });
    const { ID } = added.member!;
    const [updated] = await Promise.allSettled([client.must(memberUpdate, { ID, peerURLs })]);
    await client.must(memberRemove, { ID });
    const [addedAgain] = await Promise.allSettled([client.must(memberAdd, { peerURLs, isLearner: true })]);
    for (const outcome of [updated, addedAgain]) {
      const text = outcome.status === "rejected" ? String(outcome.reason) : "accepted";
      expect(text).toContain(kind === "process" ? "accepted" : "given member URLs are invalid");
    }
    // A write needs both members.
    await client.must(KV.method.put, { key: Buffer.from("k") });
    client.close();
  },
);
