// A takeover of the data of etcd 3.5 must not silently destroy the keys of its v2 API.

import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import { v2KeysObstacle } from "#embed";
import { useScratch } from "../../e2e/server/scratch.js";
import {
  type EtcdProcess,
  have,
  newMember,
  newPlaces,
  type Place,
  type ProcessMember,
  referenceRelease,
  type TargetName,
} from "../../support/index.js";

const scratch = useScratch();
const FORM = { "content-type": "application/x-www-form-urlencoded" };
const FAST = ["--heartbeat-interval=20", "--election-timeout=200"];

/** The members of one place share a data directory. */
function memberAt(place: Place, kind: TargetName): ProcessMember {
  const member = newMember(kind, FAST, join(scratch.root, place.name), place);
  scratch.closers.push(() => member.destroy());
  return member;
}

async function ourMember(name: string): Promise<ProcessMember> {
  return memberAt((await newPlaces([name]))[0], "process");
}

describe.runIf(have("reference") && referenceRelease() === "3.5")("keys of the v2 API", () => {
  let m1: ProcessMember;
  beforeEach(async () => {
    m1 = await ourMember("m1");
  });

  async function v2(method: string, path: string, body?: string): Promise<string> {
    return (await fetch(`${m1.clientUrl}/v2/keys${path}`, { method, body, headers: FORM })).text();
  }

  async function startGo(...more: string[]): Promise<EtcdProcess> {
    const etcd = memberAt(m1.place, "reference").launch(["--enable-v2", ...more]);
    await expect.poll(() => v2("GET", "/?quorum=true")).toContain('"action":"get"');
    return etcd;
  }

  async function failureOf(etcd: EtcdProcess): Promise<string> {
    await expect.poll(() => etcd.child.exitCode).toBe(1);
    await etcd.ended;
    return JSON.stringify(etcd.fatalLine);
  }

  test.each([
    ["the WAL", []],
    ["a snapshot", ["--snapshot-count=2"]],
  ])("in %s prevent a start until they are deleted", async (_, more) => {
    let go = await startGo(...more);
    await v2("PUT", "/service/config", "value=precious");
    await v2("PUT", "/service/leader", "value=a&ttl=1000");
    await v2("POST", "/service/queue", "value=job");
    await v2("DELETE", "/service/config?prevValue=other");
    await v2("PUT", "/absent?prevExist=true", "value=1");
    await v2("PUT", "/gone", "value=1");
    await v2("DELETE", "/gone");
    for (let i = 0; i < 5; i++) await v2("GET", "/?quorum=true");
    const obstacle = () => v2KeysObstacle(join(scratch.root, "m1"), "", "3.5.0");
    expect(await obstacle()).toContain('("/service/config", "/service/leader", "/service/queue/');
    await go.stop();
    const failure = await failureOf(m1.launch());
    expect(failure.replaceAll("\\", "")).toMatch(
      /\("\/service\/config", "\/service\/leader", "\/service\/queue\/[*\d]+"\).*--discard-v2-keys/,
    );

    go = await startGo();
    expect(await v2("GET", "/service/config")).toContain("precious");
    await v2("DELETE", "/service?recursive=true");
    await go.stop();
    expect(await obstacle()).toBeUndefined();
    await m1.launch().ready();
  });

  test("are discarded with --discard-v2-keys, which is not needed once etcd is gone", async () => {
    const go = await startGo();
    await v2("PUT", "/config", "value=old");
    await go.stop();
    const first = await m1.launch(["--discard-v2-keys"]).ready();
    expect(first.messages).toContain("discarding the keys of the v2 API");
    await expect.poll(async () => (await fetch(`${m1.clientUrl}/version`)).text()).toContain('cluster":"3.7');
    await first.stop();
    await m1.launch().ready();
  });

  test("stop a new member that would replace the members that have them", async () => {
    await startGo();
    await v2("PUT", "/config", "value=precious");
    const m2 = await ourMember("m2");
    const body = JSON.stringify({ peerURLs: [m2.peerUrl], isLearner: true });
    expect((await fetch(`${m1.clientUrl}/v3/cluster/member/add`, { method: "POST", body })).status).toBe(200);
    const joining = [
      `--initial-cluster=m1=${m1.peerUrl},m2=${m2.peerUrl}`,
      "--initial-cluster-state=existing",
    ];
    expect(await failureOf(m2.launch(joining))).toContain("--discard-v2-keys");
    await m2.launch([...joining, "--discard-v2-keys"]).ready();
  });

  test("in the leader's snapshot stop a new member too", async () => {
    await startGo("--snapshot-count=2", "--experimental-snapshot-catchup-entries=1");
    await v2("PUT", "/config", "value=precious");
    const m2 = await ourMember("m2");
    const body = JSON.stringify({ peerURLs: [m2.peerUrl], isLearner: true });
    expect((await fetch(`${m1.clientUrl}/v3/cluster/member/add`, { method: "POST", body })).status).toBe(200);
    for (let i = 0; i < 10; i++) await v2("GET", "/?quorum=true");
    const joining = [
      `--initial-cluster=m1=${m1.peerUrl},m2=${m2.peerUrl}`,
      "--initial-cluster-state=existing",
    ];
    expect(await failureOf(m2.launch(joining))).toContain("the leader's snapshot contains keys");
  });
});
