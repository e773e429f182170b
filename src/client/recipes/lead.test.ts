// Tests which errors of a leader's work end `client.lead`.

import { expect, onTestFinished, test } from "vitest";
import { ErrNoLeader, ErrPermissionDenied, messageBytes, rpcpb } from "#proto";
import { deadlineExceeded, errorOfRow } from "../errors.js";
import { FakeCluster } from "../testkit.js";

/** A client that wins every election at once. */
function candidate() {
  const cluster = new FakeCluster();
  let leases = 0n;
  cluster.handler = (_port, path) => {
    if (path.endsWith("/LeaseGrant"))
      return messageBytes(rpcpb.LeaseGrantResponseSchema, { ID: ++leases, TTL: 60n });
    if (!path.endsWith("/Txn")) return new Uint8Array(0);
    return messageBytes(rpcpb.TxnResponseSchema, {
      header: { revision: 5n },
      succeeded: true,
      responses: [
        { response: { case: "responsePut", value: {} } },
        { response: { case: "responseRange", value: {} } },
      ],
    });
  };
  const client = cluster.client();
  onTestFinished(() => client.close());
  return { client, resignations: () => cluster.calls.filter((call) => call.endsWith("LeaseRevoke")).length };
}

test.each([
  { name: "a timeout", error: deadlineExceeded(), isRetried: true },
  { name: "a cluster without a leader", error: errorOfRow(ErrNoLeader), isRetried: true },
  { name: "a denied permission", error: errorOfRow(ErrPermissionDenied), isRetried: false },
  { name: "an error of the application", error: new Error("a bug"), isRetried: false },
])("after $name the leader resigns, and campaigns again: $isRetried", async ({ error, isRetried }) => {
  const { client, resignations } = candidate();
  const reported: Error[] = [];
  let terms = 0;
  const work = (): void => {
    if (++terms === 1) throw error;
  };
  const thrown = await client
    .lead("cron", "a", work, { onRetry: (each) => void reported.push(each) })
    .catch((each: unknown) => each);
  expect({ thrown, terms, reported, resignations: resignations() }).toEqual(
    isRetried
      ? { thrown: undefined, terms: 2, reported: [error], resignations: 2 }
      : { thrown: error, terms: 1, reported: [], resignations: 1 },
  );
});
