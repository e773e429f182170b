// Tests the removal of a member that only seems down. testdata/strict.txt has the other checks.

import { expect, test } from "vitest";
import { ErrUnhealthy } from "#proto";
import { removeError } from "./strict.js";

test.each([
  { voters: 2, reached: [], error: undefined },
  { voters: 3, reached: [3], error: undefined },
  { voters: 3, reached: [1], error: ErrUnhealthy },
  { voters: 5, reached: [3, 4], error: undefined },
  { voters: 5, reached: [3], error: ErrUnhealthy },
])(
  "member 2 of $voters, which reaches $reached, removes member 1 only if a quorum is left",
  ({ voters, reached, error }) => {
    const members = Array.from({ length: voters }, (_, i) => ({
      id: BigInt(i + 1),
      name: `m${i + 1}`,
      peerUrls: [],
      clientUrls: [],
      isLearner: false,
    }));
    const reaches = (id: bigint) => reached.some((one) => BigInt(one) === id);
    expect(removeError(members, 1n, { selfId: 2n, nowMs: 0, activeSince: () => undefined, reaches })).toBe(
      error,
    );
  },
);
