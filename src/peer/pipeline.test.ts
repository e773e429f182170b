// Tests how many POSTs a pipeline has in flight, and what becomes of its queue when a stream opens.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { MessageType, RaftMessage } from "#proto";
import { until } from "#testing";
import { noResponse, type PeerResponse } from "./http-client.js";
import { POST_QUEUE_MAX, POSTS_IN_FLIGHT_MAX, SERIAL_POSTS } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import { PeerUrls } from "./peer-urls.js";
import { Pipeline } from "./pipeline.js";
import { TestMember } from "./testkit.js";

function message(index: number, type: MessageType = MessageType.ReadIndex): RaftMessage {
  return Object.assign(new RaftMessage(type), { from: 1n, to: 2n, term: 2, index });
}

/** Returns a pipeline with a full queue, whose POSTs stay in flight until the test responds. */
function busyPipeline(serialPosts: number) {
  const inFlight: ((response: PeerResponse) => void)[] = [];
  const exchange = () => new Promise((resolve) => inFlight.push(resolve));
  const parts = { identity: { headers: {} }, client: { exchange } } as unknown as PeerParts;
  let onResponse = (): void => {};
  const limits = { queueMax: POST_QUEUE_MAX, serialPosts };
  const pipeline = new Pipeline(new PeerUrls(["http://peer"]), parts, () => onResponse(), limits);
  for (let i = 0; pipeline.send(message(i)); i++);
  const respond = async (count: number, status: number): Promise<void> => {
    for (let i = 0; i < count; i++)
      await new Promise<void>((resolve) => {
        onResponse = resolve;
        inFlight.shift()!({ ...noResponse(""), status });
      });
  };
  return { pipeline, inFlight, respond };
}

test.each([
  { serialPosts: SERIAL_POSTS, successes: 0, failures: 0, expected: 1 },
  { serialPosts: SERIAL_POSTS, successes: SERIAL_POSTS - 1, failures: 0, expected: 1 },
  { serialPosts: SERIAL_POSTS, successes: SERIAL_POSTS, failures: 0, expected: POSTS_IN_FLIGHT_MAX },
  { serialPosts: SERIAL_POSTS, successes: SERIAL_POSTS, failures: POSTS_IN_FLIGHT_MAX, expected: 1 },
  { serialPosts: 0, successes: 0, failures: 0, expected: POSTS_IN_FLIGHT_MAX },
  { serialPosts: 0, successes: 1, failures: POSTS_IN_FLIGHT_MAX, expected: POSTS_IN_FLIGHT_MAX },
])(
  "with $serialPosts serial POSTs, $successes successes and $failures failures leave $expected in flight",
  async ({ serialPosts, successes, failures, expected }) => {
    const { inFlight, respond } = busyPipeline(serialPosts);
    await respond(successes, 204);
    await respond(failures, 0);
    expect(inFlight).toHaveLength(expected);
  },
);

test.each([MessageType.Heartbeat, MessageType.HeartbeatResp])(
  "a message of type %i takes the place of its like in the queue",
  (type) => {
    const { pipeline } = busyPipeline(SERIAL_POSTS);
    pipeline.clear();
    const forRead = (read: number) => Object.assign(message(0, type), { context: Uint8Array.of(read) });
    const others = [message(1), message(2), message(0, type), message(7, type)];
    const later = Array.from({ length: 2 * POST_QUEUE_MAX }, (_, i) => forRead(1 + i));
    expect([forRead(0), ...others, ...later].filter((one) => !pipeline.send(one))).toEqual([]);
    expect(pipeline.takeQueued()).toEqual([later.at(-1), ...others]);
  },
);

test("the messages behind a POST that hangs take the stream that their receiver opens", async () => {
  const [one, two] = [new TestMember(1n), new TestMember(2n)];
  const silent = createServer().listen(0, "127.0.0.1");
  onTestFinished(async () => {
    for (const member of [one, two]) await member.stop();
    silent.close().closeAllConnections();
  });
  await Promise.all([once(silent, "listening"), one.reserve(), two.reserve()]);
  const silentUrl = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  one.host.addresses = [one.address, { id: two.id, peerUrls: [silentUrl] }];
  two.host.addresses = [one.address, two.address];
  await one.start();
  one.peers.send([0, 1, 2, 3, 4, 5].map((index) => message(index)));
  await two.start();
  await until(() => two.host.received.length >= 5);
  expect(two.host.received.map(({ index }) => index)).toEqual([1, 2, 3, 4, 5]);
});
