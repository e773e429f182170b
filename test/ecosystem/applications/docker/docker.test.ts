// The steps of contrib/docker/Dockerfile give an image whose command serves.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, freePort, have } from "../../../support/index.js";
import { Program } from "../support.js";
import { build, type Stage } from "./dockerfile.js";

const ROOT = resolve(import.meta.dirname, "../../../..");
const BASE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "etcd-ts-world", "node-26-slim");
const BUILD_MS = 1_200_000;

describe.runIf(have("debootstrap"))("the image", () => {
  let folder: string;
  let image: Stage;

  beforeAll(() => {
    execFileSync(join(import.meta.dirname, "base-image"), [BASE], { stdio: "inherit" });
    folder = mkdtempSync(join(tmpdir(), "etcd-image-"));
    image = build(join(ROOT, "contrib/docker/Dockerfile"), ROOT, BASE, folder);
  }, BUILD_MS);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test("its command serves, with the data in the volume", async () => {
    const [client, peer] = [await freePort(), await freePort()].map((port) => `http://127.0.0.1:${port}`);
    const settings = {
      ETCD_NAME: "m",
      ETCD_LISTEN_CLIENT_URLS: client,
      ETCD_ADVERTISE_CLIENT_URLS: client,
      ETCD_LISTEN_PEER_URLS: peer,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
      ETCD_INITIAL_CLUSTER: `m=${peer}`,
    };
    const etcd = new Program(image.enter(image.command, settings));
    try {
      const health = await eventually("it is healthy", async () => {
        if (etcd.hasEnded) throw new Error(etcd.log);
        return (await fetch(`${client}/health`)).text();
      });
      expect(JSON.parse(health)).toMatchObject({ health: "true" });
      image.run(`ls /var/lib/etcd/m.etcd/member; etcdctl --endpoints ${client} put a b`);
    } finally {
      await etcd.end("SIGKILL");
    }
  });
});
