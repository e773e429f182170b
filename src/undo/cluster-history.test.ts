import { expect, onTestFinished, test, vi } from "vitest";
import { utf8 } from "#base";
import { Client } from "#client";
import { Etcd } from "#embed";
import { ClusterHistory } from "./cluster-history.js";
import { prefixSelection } from "./selection.js";

const VALUE_BYTES = 600_000;

test.each([
  ["asks for no fragments", 100 * VALUE_BYTES, [false]],
  ["asks for fragments once a response is too large", 3 * VALUE_BYTES, [false, true]],
])("without a timeline, as on the Go etcd, the watch %s", async (_, maxReceiveBytes, fragments) => {
  const settings = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], maxRequestBytes: 1 << 20 };
  const server = await Etcd.start({ ...settings, logLevel: "error" }, { memory: true });
  onTestFinished(() => server.stop());
  const client = new Client({ endpoints: [`127.0.0.1:${server.clientPort()}`], maxReceiveBytes });
  onTestFinished(() => client.close());
  for (let i = 0; i < 4; i++) await client.kv.put(`a${i}`, new Uint8Array(VALUE_BYTES));
  const history = new ClusterHistory(client, prefixSelection(utf8("a")), {});
  vi.spyOn(history, "marks").mockResolvedValue([]);
  const create = vi.spyOn(client.watch, "create");

  const changes = [];
  for await (const change of history.changes(1, 5)) changes.push(change);
  expect(changes).toMatchObject([2, 3, 4, 5].map((revision) => ({ revision })));
  expect(create.mock.calls.map(([, options]) => options?.fragment)).toEqual(fragments);
});
