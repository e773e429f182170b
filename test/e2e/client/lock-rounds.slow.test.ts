// Many kinds of clients compete for one lock, on our member and on the reference's. The long run is
// `npm run suite applications -- --only locks`.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { have, newMember, type ProcessMember, selectedTargets } from "../../support/index.js";
import { LockContest } from "./lock-contest.js";

const ROUNDS = 40;

describe.runIf(have("reference")).each(selectedTargets())(
  "one lock on %s, many kinds of clients",
  (target) => {
    let member: ProcessMember;
    let contest: LockContest;
    beforeAll(async () => {
      member = newMember(target);
      await member.start();
      contest = new LockContest([member.endpoint]);
    });
    afterAll(async () => {
      contest?.close();
      await member?.destroy();
    });

    test(`excludes all others for ${ROUNDS} rounds`, async () => {
      const { revisions, crashes } = await contest.run(ROUNDS);
      expect(revisions).toEqual([...new Set(revisions)].sort((a, b) => a - b));
      expect(crashes).toBeGreaterThan(0);
    });
  },
);
