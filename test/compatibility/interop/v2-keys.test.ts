// A takeover of the data of etcd 3.5 must not silently destroy the keys of its v2 API.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import { v2KeysObstacle } from "#embed";
import { EtcdProcess } from "../../e2e/server/etcd-process.js";
import { useScratch } from "../../e2e/server/scratch.js";
import { freePort, have, referenceRelease } from "../../support/index.js";
import { referenceBin } from "../../support/programs.js";

const scratch = useScratch();
const FORM = { "content-type": "application/x-www-form-urlencoded" };

interface Member {
  readonly client: string;
  readonly peer: string;
  readonly flags: readonly string[];
}

async function newMember(name: string): Promise<Member> {
  const [client, peer] = [await freePort(), await freePort()].map((port) => `http://127.0.0.1:${port}`);
  const settings = {
    name,
    "data-dir": join(scratch.root, name),
    "listen-client-urls": client,
    "advertise-client-urls": client,
    "listen-peer-urls": peer,
    "initial-advertise-peer-urls": peer,
    "initial-cluster": `${name}=${peer}`,
    "heartbeat-interval": 20,
    "election-timeout": 200,
  };
  return { client, peer, flags: Object.entries(settings).map(([flag, value]) => `--${flag}=${value}`) };
}

async function stop(etcd: ChildProcess): Promise<void> {
  if (etcd.exitCode !== null || etcd.signalCode !== null) return;
  etcd.kill();
  await once(etcd, "exit");
}

describe.runIf(have("reference") && referenceRelease() === "3.5")("keys of the v2 API", () => {
  let m1: Member;
  beforeEach(async () => {
    m1 = await newMember("m1");
  });

  async function v2(method: string, path: string, body?: string): Promise<string> {
    return (await fetch(`${m1.client}/v2/keys${path}`, { method, body, headers: FORM })).text();
  }

  async function startGo(...more: string[]): Promise<ChildProcess> {
    const etcd = spawn(join(referenceBin(), "etcd"), [...m1.flags, "--enable-v2", ...more], {
      stdio: "ignore",
    });
    scratch.closers.push(() => stop(etcd));
    await expect.poll(() => v2("GET", "/?quorum=true")).toContain('"action":"get"');
    return etcd;
  }

  function startOurs(member: Member, ...more: string[]): EtcdProcess {
    const etcd = new EtcdProcess([...member.flags, ...more]);
    scratch.closers.push(() => etcd.stop("SIGKILL"));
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
    await stop(go);
    const failure = await failureOf(startOurs(m1));
    expect(failure.replaceAll("\\", "")).toMatch(
      /\("\/service\/config", "\/service\/leader", "\/service\/queue\/[*\d]+"\).*--discard-v2-keys/,
    );

    go = await startGo();
    expect(await v2("GET", "/service/config")).toContain("precious");
    await v2("DELETE", "/service?recursive=true");
    await stop(go);
    expect(await obstacle()).toBeUndefined();
    await startOurs(m1).ready();
  });

  test("are discarded with --discard-v2-keys, which is not needed once etcd is gone", async () => {
    const go = await startGo();
    await v2("PUT", "/config", "value=old");
    await stop(go);
    const first = await startOurs(m1, "--discard-v2-keys").ready();
    expect(first.messages).toContain("discarding the keys of the v2 API");
    await expect.poll(async () => (await fetch(`${m1.client}/version`)).text()).toContain('cluster":"3.7');
    await first.stop();
    await startOurs(m1).ready();
  });

  test("stop a new member that would replace the members that have them", async () => {
    await startGo();
    await v2("PUT", "/config", "value=precious");
    const m2 = await newMember("m2");
    const body = JSON.stringify({ peerURLs: [m2.peer], isLearner: true });
    expect((await fetch(`${m1.client}/v3/cluster/member/add`, { method: "POST", body })).status).toBe(200);
    const joining = [`--initial-cluster=m1=${m1.peer},m2=${m2.peer}`, "--initial-cluster-state=existing"];
    expect(await failureOf(startOurs(m2, ...joining))).toContain("--discard-v2-keys");
    await startOurs(m2, ...joining, "--discard-v2-keys").ready();
  });

  test("in the leader's snapshot stop a new member too", async () => {
    await startGo("--snapshot-count=2", "--experimental-snapshot-catchup-entries=1");
    await v2("PUT", "/config", "value=precious");
    const m2 = await newMember("m2");
    const body = JSON.stringify({ peerURLs: [m2.peer], isLearner: true });
    expect((await fetch(`${m1.client}/v3/cluster/member/add`, { method: "POST", body })).status).toBe(200);
    for (let i = 0; i < 10; i++) await v2("GET", "/?quorum=true");
    const joining = [`--initial-cluster=m1=${m1.peer},m2=${m2.peer}`, "--initial-cluster-state=existing"];
    expect(await failureOf(startOurs(m2, ...joining))).toContain("the leader's snapshot contains keys");
  });
});
