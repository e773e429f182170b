// Runs the command of every fault that `etcdctl doctor` can report as our image would: split at its spaces, without
// a shell or any other program. A pod of the chart has ETCDCTL_ENDPOINTS set, and a plain container has not.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, test } from "vitest";
import { adviceFor, CAUSES, type CauseName, DEPLOYMENTS } from "#diagnosis";
import { rpcpb } from "#proto";
import { ALERTS } from "../../../tools/alert-rules.js";
import { type EmbeddedMember, freePort, newMember } from "../../support/index.js";
import { type Outcome, runOurs } from "./in-process.js";

let member: EmbeddedMember;
let folder = "";

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "etcd-advice-"));
  member = await newMember("embedded").start();
});
afterAll(async () => {
  await member.destroy();
  rmSync(folder, { recursive: true });
});

/** Writes enough history for a compaction to be worthwhile, and returns the last revision. */
async function writeHistory(): Promise<string> {
  const { kv, maintenance } = member.client();
  await Promise.all(Array.from({ length: 10 }, () => kv.put("k", Buffer.alloc(10_000))));
  // This commits the writes, so that the size of the database includes them.
  await maintenance.defragment();
  return String((await maintenance.status()).header.revision);
}

function commandsOf(name: CauseName): string[] {
  const known = {
    endpoint: member.endpoint,
    revision: "REVISION",
    id: "1",
    advertised: "http://127.0.0.1:1",
  };
  const variants = [
    known,
    { ...known, role: "learner" },
    ...(name === "EtcdFreeSpace" ? [{ endpoint: "" }] : []),
  ];
  const commands = variants.flatMap((params) =>
    DEPLOYMENTS.map((kind) => adviceFor(name, params as never, kind).command),
  );
  return [...new Set(commands)].filter((command) => command !== "");
}

async function run(command: string, endpoints?: string): Promise<Outcome> {
  expect(command).toMatch(/^etcdctl( [\w.:=/-]+)+$/);
  const line = command.includes("REVISION") ? command.replace("REVISION", await writeHistory()) : command;
  const words = line.split(" ").slice(1);
  const args = words.map((word) => (word.endsWith(".db") ? join(folder, word) : word));
  if (words[0] === "top") args.push("--count=1", "--interval=10ms");
  const env = { ETCDCTL_COMMAND_TIMEOUT: "30s", ...(endpoints && { ETCDCTL_ENDPOINTS: endpoints }) };
  return runOurs({ args, env });
}

test.each(Object.keys(CAUSES) as CauseName[])("the command for %s needs only etcdctl", async (name) => {
  for (const command of commandsOf(name)) {
    const { code, stdout, stderr } = await run(command, `${member.endpoint},${member.clientUrl}`);
    if (name === "EtcdLearnerReady" || name === "EtcdWrongPeerURL")
      expect(stderr).toContain("member not found");
    // On a busy machine, the doctor rightly finds a slow disk.
    else if (command === "etcdctl doctor") expect(stdout).toContain("tolerance: ");
    else expect(code, `${command}: ${stderr}`).toBe(0);
  }
});

test("a command for one member reaches it without ETCDCTL_ENDPOINTS, and whatever that names", async () => {
  const elsewhere = `127.0.0.1:${await freePort()}`;
  for (const name of ["EtcdNoBackup", "EtcdFilesLost", "EtcdFreeSpace"] as const) {
    const [command] = commandsOf(name);
    for (const endpoints of [undefined, elsewhere])
      expect(await run(command, endpoints), command).toMatchObject({ code: 0 });
  }
  expect(["backup.db", "rescued.db"].filter((file) => !existsSync(join(folder, file)))).toEqual([]);
});

test("an alert, which knows no endpoint, saves the snapshot of the first one", async () => {
  const { command } = ALERTS.find(({ alert }) => alert === "EtcdBackupOld")!.annotations;
  expect(await run(command, `${member.endpoint},127.0.0.1:${await freePort()}`)).toMatchObject({ code: 0 });
});

test("the command for a full database compacts, defragments and disarms the alarm", async () => {
  const client = member.client();
  const command = commandsOf("EtcdNoSpace")[0].replace("REVISION", await writeHistory());
  const { header } = await client.maintenance.status();
  const action = rpcpb.AlarmRequest_AlarmAction.ACTIVATE;
  const request = { action, memberID: header.memberId, alarm: rpcpb.AlarmType.NOSPACE };
  await client.call(rpcpb.Maintenance.method.alarm, create(rpcpb.AlarmRequestSchema, request));
  expect(await run(command, member.endpoint)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^compacted revision \d+\nFinished defragmenting /),
  });
  expect((await client.maintenance.alarms()).alarms).toEqual([]);
});
