// Measures how long a Kubernetes API server waits for three new members with TLS: for events with leases,
// sequentially and concurrently, and for the deletion of a collection. It prints the times of etcd-ts and of
// the Go etcd without judging them, because they are comparable only on a quiet machine.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { have, selectedTargets, TestCluster, type TlsFiles } from "../../../support/index.js";
import { writeTlsFiles } from "../tls-files.js";
import { ApiServer, buildApiServer } from "./api-server.js";

const BUILD_MS = 1_800_000;
const ROUNDS = 3;
const EVENTS = 300;
const AT_ONCE = 10;
const FLAGS = ["--event-ttl=600", "--watch-cache=true"];

describe.runIf(have("go"))("a Kubernetes API server's times", { timeout: 600_000 }, () => {
  let folder: string;
  let files: TlsFiles;
  beforeAll(async () => {
    buildApiServer();
    folder = mkdtempSync(join(tmpdir(), "etcd-kubernetes-"));
    files = await writeTlsFiles(folder);
  }, BUILD_MS);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test("creates events and deletes them", async () => {
    for (let round = 0; round < ROUNDS; round++)
      for (const target of selectedTargets()) console.log(target, await times(target, files));
  });
});

/** In milliseconds. */
async function times(
  target: ReturnType<typeof selectedTargets>[number],
  files: TlsFiles,
): Promise<Record<string, number>> {
  const cluster = await TestCluster.start([target, target, target], [], files);
  try {
    const server = await ApiServer.start(cluster, files, FLAGS);
    const one = await elapsed(() => createEvents(server, "one", 1));
    const many = await elapsed(() => createEvents(server, "many", AT_ONCE));
    expect((await server.list("events")).body.items).toHaveLength(2 * EVENTS);
    const deletion = await elapsed(() => server.call("DELETE", "events"));
    expect((await server.list("events")).body.items).toEqual([]);
    await server.stop();
    return {
      [`${EVENTS} events`]: one,
      [`${EVENTS} events, ${AT_ONCE} at once`]: many,
      "their deletion": deletion,
    };
  } finally {
    await cluster.destroy();
  }
}

async function createEvents(server: ApiServer, prefix: string, atOnce: number): Promise<void> {
  let created = 0;
  const writer = async (): Promise<void> => {
    while (created < EVENTS) {
      const name = `${prefix}-${created++}`;
      expect((await server.create("events", { metadata: { name } })).status).toBe(201);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, writer));
}

async function elapsed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return Math.round(performance.now() - began);
}
