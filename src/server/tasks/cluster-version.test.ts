// Tests how the leader maintains the cluster version while another member is downgraded, on a manual clock.

import { fromBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { type Logger, SILENT } from "#base";
import { ETCD_VERSION, type LogOperation, membershippb, Operation } from "#proto";
import { setVersionInV2, V2_OPERATION } from "#state";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { ClusterVersion } from "./cluster-version.js";

const SECOND = 1000;
const URL = "http://127.0.0.1:1";

/** A cluster of one other member, which leads nothing: the task's own member is not in the list. */
class PlayedCluster {
  readonly clock = new ManualClock();
  readonly isLeader = true;
  readonly term = 2;
  readonly hasAppliedInTerm = true;
  readonly proposed: string[] = [];
  readonly localId = 1n;
  readonly members = {
    version: "3.7.0",
    downgrade: { enabled: true, target: "3.6.0" },
    noteServerVersions: () => {},
    list: () => [{ id: 2n, name: "m2", peerUrls: [URL], clientUrls: [URL], isLearner: false }],
  };
  /** Version of the other member. */
  server = "3.7.1";
  asked = 0;
  readonly lines: string[] = [];
  readonly requestLogSnapshot = (): void => {
    this.lines.push("log snapshot");
  };
  readonly task: ClusterVersion;

  constructor(downgradeCheckMs: number) {
    const { clock, members } = this;
    const version = async () => {
      this.asked++;
      return { ok: true, value: { etcdserver: this.server, etcdcluster: members.version } } as const;
    };
    const logger: Logger = {
      ...SILENT,
      info: (message, fields) => this.lines.push(`${message} ${Object.values(fields ?? {}).join(" ")}`),
    };
    this.task = new ClusterVersion(
      members,
      this,
      { version },
      environmentOf(clock, { downgradeCheckTimeMs: downgradeCheckMs }, { logger }),
    );
  }

  propose(operation: LogOperation, body: Uint8Array): void {
    if (operation.field === V2_OPERATION.field) {
      expect(body).toEqual(setVersionInV2("3.4.0"));
      this.members.version = "3.4.0";
      this.proposed.push("version 3.4.0 by a v2 request");
    } else if (operation === Operation.ClusterVersionSet) {
      const { ver } = fromBinary(membershippb.ClusterVersionSetRequestSchema, body);
      this.members.version = ver;
      this.proposed.push(`version ${ver}`);
    } else {
      const { enabled } = fromBinary(membershippb.DowngradeInfoSetRequestSchema, body);
      this.members.downgrade = { enabled, target: "" };
      this.proposed.push("downgrade over");
    }
  }

  async pass(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      this.clock.advance(SECOND);
      this.task.onTick(this.clock.now());
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

test("a downgrade lowers the cluster's version first, and is over once all members run the target", async () => {
  const cluster = new PlayedCluster(5 * SECOND);
  await cluster.pass(10);
  expect(cluster.proposed).toEqual(["version 3.6.0"]);
  cluster.server = "3.6.9";
  await cluster.pass(5);
  expect(cluster.proposed).toEqual(["version 3.6.0", "downgrade over"]);
});

test("beside a member of etcd 3.4 the version is set with the request that 3.4 understands", async () => {
  const cluster = new PlayedCluster(0);
  cluster.members.version = "3.0.0";
  cluster.members.downgrade = { enabled: false, target: "" };
  cluster.server = "3.4.23";
  await cluster.pass(5);
  cluster.server = ETCD_VERSION;
  await cluster.pass(5);
  expect(cluster.proposed).toEqual(["version 3.4.0 by a v2 request", "version 3.7.0"]);
});

test("the end of a downgrade is checked at the interval of --downgrade-check-time", async () => {
  const [often, seldom, never] = [SECOND, 60 * SECOND, 0].map((ms) => new PlayedCluster(ms));
  for (const cluster of [often, seldom, never]) {
    await cluster.pass(1);
    cluster.server = "3.6.9";
  }
  await often.pass(1);
  expect(often.proposed).toEqual(["version 3.6.0", "downgrade over"]);
  await seldom.pass(59);
  expect(seldom.proposed).toEqual(["version 3.6.0"]);
  await seldom.pass(1);
  expect(seldom.proposed).toEqual(["version 3.6.0", "downgrade over"]);
  await never.pass(600);
  expect(never.proposed).toEqual(["version 3.6.0"]);
});

test("without a downgrade the members are polled every 4 seconds, whatever --downgrade-check-time is", async () => {
  const cluster = new PlayedCluster(SECOND);
  cluster.members.downgrade = { enabled: false, target: "" };
  await cluster.pass(12);
  expect(cluster.asked).toBe(3);
});

test("the log of every member says when a downgrade begins, is possible and is cancelled", () => {
  const { members, lines, task } = new PlayedCluster(0);
  members.downgrade = { enabled: false, target: "" };
  task.onApplied();
  lines.length = 0;
  members.downgrade = { enabled: true, target: "3.6.0" };
  task.onApplied();
  expect(lines).toEqual([]);
  members.version = "3.6.0";
  task.onApplied();
  members.downgrade = { enabled: false, target: "" };
  members.version = "3.7.0";
  task.onApplied();
  task.onApplied();
  expect(lines).toEqual([
    "log snapshot",
    "updated cluster version 1 3.7 3.6",
    `The server is ready to downgrade 3.6.0 ${ETCD_VERSION}`,
    "updated cluster version 1 3.6 3.7",
  ]);
});
