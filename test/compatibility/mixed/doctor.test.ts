// Tests that `etcdctl doctor` sees the alarms of the Go etcd, whose metric for them is wrong after a restart.

import { expect, test } from "vitest";
import { Client } from "#client";
import { rpcpb } from "#proto";
import { runOurs } from "../../e2e/cli/in-process.js";
import { have, newMember, newPlaces } from "../../support/index.js";

test.runIf(have("reference"))("an alarm is reported after a restart, until it is disarmed", async () => {
  await using member = await newMember("reference", [], undefined, (await newPlaces(["go"]))[0]).start();
  await using client = new Client({ endpoints: [member.endpoint] });
  const etcdctl = (...args: string[]) => runOurs({ args: [...args, `--endpoints=${member.endpoint}`] });
  await client.call(rpcpb.Maintenance.method.alarm, {
    action: rpcpb.AlarmRequest_AlarmAction.ACTIVATE,
    memberID: (await client.maintenance.status()).header.memberId,
    alarm: rpcpb.AlarmType.NOSPACE,
  });
  await member.stop();
  await member.start();
  expect((await etcdctl("doctor")).stdout).toContain("NOSPACE");
  await etcdctl("alarm", "disarm");
  expect(await etcdctl("doctor")).toMatchObject({ code: 0 });
});
