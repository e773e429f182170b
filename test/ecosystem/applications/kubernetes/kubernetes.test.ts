// A Kubernetes API server on three members with TLS, with its watch cache and without. The same on the
// reference's members.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { KV } from "../../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import {
  eventually,
  have,
  selectedTargets,
  TestClient,
  TestCluster,
  type TlsFiles,
} from "../../../support/index.js";
import { leaderOf } from "../support.js";
import { writeTlsFiles } from "../tls-files.js";
import { ApiServer, buildApiServer, type Pod } from "./api-server.js";
import { BUILD_MS } from "./go-tests.js";
import { Workload } from "./workload.js";

const COMPACTION_MS = 3000;
const EVENT_TTL_S = 3;
/** Acknowledged before, between and after the faults. */
const CHANGES = 500;

const FLAGS = [`--compaction-interval=${COMPACTION_MS}ms`, `--event-ttl=${EVENT_TTL_S}`];
/** With the cache, etcd feeds one watch and answers few lists; without it every request reaches etcd. */
const CACHES = [
  ["with its watch cache", true],
  ["without a watch cache", false],
] as const;

const podsOf = (names: readonly string[], nodeName: string): Pod[] =>
  names.map((name) => ({ metadata: { name }, spec: { nodeName } }));
const namesOf = (pods: readonly Pod[]): string[] => pods.map(({ metadata }) => metadata.name);
const versionOf = ({ metadata }: Pod): number => Number(metadata.resourceVersion);

async function isCompacted(cluster: TestCluster, revision: number): Promise<boolean> {
  const client = new TestClient(cluster.endpoints[0], cluster.tls);
  const outcome = await client.unary(KV.method.range, { key: Buffer.from("a"), revision: BigInt(revision) });
  client.close();
  return "message" in outcome && outcome.message.includes("compacted");
}

describe.runIf(have("go"))("kubernetes", { timeout: 280_000 }, () => {
  let folder: string;
  let files: TlsFiles;
  beforeAll(async () => {
    buildApiServer();
    folder = mkdtempSync(join(tmpdir(), "etcd-kubernetes-"));
    files = await writeTlsFiles(folder);
  }, BUILD_MS);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  describe.each(selectedTargets())("on %s", (target) => {
    let cluster: TestCluster;
    beforeAll(async () => {
      cluster = await TestCluster.start([target, target, target], [], files);
    });
    afterAll(() => cluster?.destroy());

    describe.each(CACHES)("%s", (_, hasCache) => {
      let server: ApiServer;
      beforeAll(async () => {
        server = await ApiServer.start(cluster, files, [...FLAGS, `--watch-cache=${hasCache}`]);
        await server.call("DELETE", "pods"); // those of the server before
      });
      afterAll(() => server?.stop());

      test("creates, reads, changes and deletes", async () => {
        const [pod] = podsOf(["one"], "a");
        const { body: created, status } = await server.create("pods", pod);
        expect(status).toBe(201);
        expect((await server.create("pods", pod)).body.reason).toBe("AlreadyExists");
        const changed = await server.call("PUT", "pods/one", { ...created, spec: { nodeName: "b" } });
        expect(versionOf(changed.body)).toBeGreaterThan(versionOf(created));
        expect((await server.call("PUT", "pods/one", created)).body.reason).toBe("Conflict");
        expect((await server.call("GET", "pods/one")).body.spec?.nodeName).toBe("b");
        expect((await server.call("DELETE", "pods/one")).status).toBe(200);
        expect((await server.call("GET", "pods/one")).body.reason).toBe("NotFound");
      });

      test("pages through a list, which stays as it was at its first page", async () => {
        const names = Array.from({ length: 50 }, (_, i) => `page-${String(i).padStart(2, "0")}`);
        await Promise.all(podsOf(names, "a").map((pod) => server.create("pods", pod)));
        const first = await server.list("pods", "limit=7");
        await server.call("DELETE", "pods/page-49");
        const found = namesOf(first.body.items);
        for (let next = first.body.metadata.continue; next;) {
          const { body } = await server.list("pods", `limit=7&continue=${encodeURIComponent(next)}`);
          expect(body.metadata.resourceVersion).toBe(first.body.metadata.resourceVersion);
          found.push(...namesOf(body.items));
          next = body.metadata.continue;
        }
        expect(found).toEqual(names);
        expect(namesOf((await server.list("pods")).body.items)).toEqual(names.slice(0, -1));
        await server.call("DELETE", "pods");
      });

      test("an event ends with its lease, and a watch sees that", async () => {
        const { metadata } = (await server.list("events")).body;
        const watch = server.watch("events", metadata.resourceVersion);
        await server.create("events", podsOf(["happened"], "a")[0]);
        const types: string[] = [];
        for await (const { type } of watch) {
          if (type !== "BOOKMARK") types.push(type);
          if (type === "DELETED") break;
        }
        expect(types).toEqual(["ADDED", "DELETED"]);
        expect((await server.list("events")).body.items).toEqual([]);
      });

      test("a compaction ends lists of old revisions, and no watch", async () => {
        const { metadata } = (await server.list("pods")).body;
        const old = `resourceVersionMatch=Exact&resourceVersion=${metadata.resourceVersion}`;
        const watch = server.watch("pods", metadata.resourceVersion);
        const [pod] = podsOf(["compacted"], "0");
        await server.create("pods", pod);
        const seen = [(await watch.next()).value!];
        await eventually("a compaction", async () => {
          await server.call("PUT", "pods/compacted", podsOf(["compacted"], String(seen.length))[0]);
          seen.push((await watch.next()).value!);
          return isCompacted(cluster, Number(metadata.resourceVersion));
        });
        await watch.return(undefined);
        expect(seen.map(({ type, object }) => `${type} ${object.spec?.nodeName}`)).toEqual(
          seen.map((_, i) => `${i === 0 ? "ADDED" : "MODIFIED"} ${i}`),
        );
        expect((await server.list("pods", old)).body.reason).toBe(hasCache ? undefined : "Expired");
        await server.call("DELETE", "pods/compacted");
      });

      test("no acknowledged write is lost while a member is killed and replaced", async () => {
        const load = new Workload(server, "pods");
        await load.start();
        await load.writeMore(CHANGES);
        const leader = await leaderOf(cluster);
        await leader.kill();
        await load.writeMore(CHANGES);
        await cluster.remove(cluster.members.indexOf(leader), await leaderOf(cluster));
        await cluster.add(target, await leaderOf(cluster));
        await load.writeMore(CHANGES);
        await load.stop();
        console.log(
          `${load.acknowledged.length} writes acknowledged; refused:`,
          Object.fromEntries(load.refusals),
        );
        expect(await load.check()).toEqual({ notInList: [], notWatched: [], outOfOrder: [] });
      });
    });
  });
});
