// Tests a throttle in a cluster with a Go member, which must apply the throttle's log entry and keep running.

import { expect, test } from "vitest";
import { KV } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { runOurs } from "../../e2e/cli/in-process.js";
import { have, TestClient, TestCluster } from "../../support/index.js";

test.runIf(have("reference"))(
  "a Go member applies a throttle without effect, and etcdctl says so",
  async () => {
    const cluster = await TestCluster.start(["process", "reference", "process"]);
    const [ours, theirs] = cluster.members;
    const client = new TestClient(theirs.endpoint);
    const run = (endpoint: string, line: string) =>
      runOurs({ args: [`--endpoints=${endpoint}`, ...line.split(" ")] });
    try {
      const set = await run(ours.endpoint, "throttle address 10.0.0.7 --requests 5");
      expect([set.code, set.stderr]).toEqual([
        0,
        expect.stringMatching(/^\S+ did not report: it is a Go etcd.*\n$/),
      ]);
      await client.must(KV.method.put, { key: Buffer.from("after") });
      expect((await run(theirs.endpoint, "alarm list")).stdout).toBe("");
      expect((await run(theirs.endpoint, "throttle list")).stdout).toMatch(
        /address=10\.0\.0\.7\W+5 requests\/s/,
      );
      expect((await run(theirs.endpoint, "throttle user a --requests 5")).stderr).toContain("Choose another");
      const both = `${theirs.endpoint},${ours.endpoint}`;
      for (let i = 0; i < 8; i++) expect((await run(both, "throttle user a --requests 5")).code).toBe(0);
    } finally {
      client.close();
      await cluster.destroy();
    }
  },
);
