// Tests that the credentials in an endpoint's URL are dropped, and nothing else.

import { inspect } from "node:util";
import { expect, test } from "vitest";
import { Client } from "./client.js";
import { parseEndpoint, withoutCredentials } from "./endpoint.js";
import { FakeCluster } from "./testkit.js";

test.each([
  { given: "https://app:hunter2@etcd:2379", kept: "https://etcd:2379" },
  { given: "app:hunter2@etcd:2379", kept: "etcd:2379" },
  { given: "http://token@[::1]:2379/", kept: "http://[::1]:2379/" },
  { given: "http://app:hun@ter2@etcd:2379", kept: "http://etcd:2379" },
  { given: "http://app:hun/t#e?r,2@etcd:2379", kept: "http://etcd:2379" },
  { given: "etcd://app:1234@etcd", kept: "etcd://etcd" },
  { given: "http://a:b@one:1,two:2, c:d@three:3", kept: "http://one:1,two:2, three:3" },
  { given: "http://one:1,http://a:b@two:2", kept: "http://one:1,http://two:2" },
  { given: "http://etcd:2379/a@b", kept: "http://etcd:2379/a@b" },
  { given: "unix:///run/etcd@1/socket", kept: "unix:///run/etcd@1/socket" },
  { given: "unix://etcd:main@1", kept: "unix://etcd:main@1" },
  { given: "unixs:@etcd", kept: "unixs:@etcd" },
])("$given is used as $kept", ({ given, kept }) => {
  expect(withoutCredentials(given)).toBe(kept);
});

test("an endpoint without a port is rejected without its password", () => {
  expect(() => parseEndpoint("http://app:hunter2@etcd")).toThrow("address etcd: missing port");
  expect(() => new Client({ endpoints: "http://app:hunter2@etcd" })).toThrow("address etcd: missing port");
});

test("failed calls name their endpoints without the credentials", async () => {
  const cluster = new FakeCluster();
  cluster.down.add(1).add(2).add(3);
  const url = (port: number): string => `http://app:hunter2@127.0.0.1:${port}`;
  const reports: unknown[] = [];
  const onAttemptFailed = (attempt: unknown): void => void reports.push(attempt);
  await using client = cluster.client([], { endpoints: [url(1)], callTimeoutMs: 20, onAttemptFailed });
  const failure = (endpoint?: string) => client.kv.get("a", { endpoint }).catch((error) => inspect(error));
  const listed = await failure();
  client.setEndpoints(url(2));
  const errors = { listed, replaced: await failure(), pinned: await failure(url(3)) };
  expect(errors).toEqual({
    listed: expect.stringContaining("127.0.0.1:1"),
    replaced: expect.stringContaining("127.0.0.1:2"),
    pinned: expect.stringContaining("127.0.0.1:3"),
  });
  expect(JSON.stringify([errors, reports])).not.toContain("hunter2");
});
