// Tests the initial log of a new cluster, which every founding member must generate alike.

import { expect, test } from "vitest";
import { EMPTY_BYTES } from "#base";
import { ConfState } from "#proto";
import { type BootstrapPeer, describeEntries } from "./index.js";
import { PlayedNode, panicOf } from "./testkit.js";

const peers = (...ids: bigint[]): BootstrapPeer[] => ids.map((id) => ({ id, context: EMPTY_BYTES }));

test("the first entries add the members in ascending order, however they are listed", () => {
  const { node } = new PlayedNode({ confState: new ConfState() });
  node.bootstrap(peers(2n, 10n, 1n));
  expect(describeEntries(node.ready().entries)).toBe("[1/1 conf [v1], 1/2 conf [v2], 1/3 conf [va]]");
});

test("a new cluster needs a member and an empty log", () => {
  expect([
    panicOf(() => new PlayedNode().node.bootstrap([])),
    panicOf(() => new PlayedNode({ terms: [1, 1] }).node.bootstrap(peers(1n))),
  ]).toEqual([
    ["bootstrap of a cluster without members", {}],
    ["bootstrap of a log that is not empty", { lastIndex: 2 }],
  ]);
});
