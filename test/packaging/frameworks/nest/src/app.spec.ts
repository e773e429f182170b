// The application's own test, which jest runs. It uses the client package beside a cluster of the whole one.

import { Test } from "@nestjs/testing";
import { Etcd } from "etcd-ts/embed";
import { op } from "etcd-ts-client";
import { AppController, AppModule } from "./app.module";

test("the application works with a cluster in memory, and leaves its election when it is closed", async () => {
  const cluster = await Etcd.cluster(1, { memory: true });
  const { kv } = cluster.client();
  await kv.txn({ success: [op.put("config/flag", "on")] });
  process.env.ETCD = cluster.endpoints.join();
  const app = await (await Test.createTestingModule({ imports: [AppModule] }).compile()).init();

  const controller = app.get(AppController);
  expect(controller.state()).toEqual({ flag: "on" });
  expect(await controller.visit()).toEqual({ visits: 1 });
  expect(await controller.fail()).toEqual({ isLeaseNotFound: true });
  for await (const _ of cluster.client().namespace("").watch("active", { startRevision: 1 })) break;

  await app.close();
  expect((await kv.get("scheduler/", { prefix: true })).count).toBe(0);
  await cluster.stop();
}, 120_000);
