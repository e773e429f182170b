import { expect, test } from "vitest";
import { errorText } from "#base";
import type { Membership } from "#cluster";
import { ForgottenEntries, LostEntries } from "#raft";
import { ManualClock } from "#testing";
import { environmentOf } from "../replica/testkit.js";
import { LostDataError, withRemedies } from "./lost-data.js";

const MEMBER = {
  id: 0xa1n,
  name: "m1",
  peerUrls: ["http://10.0.0.1:2380"],
  clientUrls: [],
  isLearner: false,
};
const OTHERS = [2n, 3n].map((id) => ({ ...MEMBER, id, name: `m${id}` }));

/** The error as it is reported. */
function reported(error: unknown, name = "m1"): unknown {
  const reports: unknown[] = [];
  const failure = { report: (one: unknown) => reports.push(one) };
  const members = { member: () => MEMBER, list: () => [MEMBER, ...OTHERS] } as unknown as Membership;
  withRemedies(environmentOf(new ManualClock(), { name }, { failure }), members, MEMBER.id).report(error);
  return reports[0];
}

test("data loss that raft detects is reported with the recovery commands", () => {
  for (const [error, further] of [
    [new LostEntries(7, 3), "the log up to entry 7, but its log ends at 3"],
    [new ForgottenEntries(7, 2, 3), "run `etcdutl recover` on this one"],
  ] as const) {
    const text = errorText(reported(error));
    expect(text).toContain(further);
    expect(text).toContain(
      "`etcdctl member remove a1`, then `etcdctl member add m1 --peer-urls=http://10.0.0.1:2380`",
    );
  }
  const other = new Error("other");
  expect(reported(other)).toBe(other);
});

test("a member that was started on a copy of another's data does not advise removing that one", () => {
  for (const error of [new LostEntries(7, 3), new LostDataError("Lost", MEMBER, [MEMBER, ...OTHERS])]) {
    const text = errorText(reported(error, "m3"));
    expect(text).toContain("started as m3, but its data directory is an old copy of that of member m1");
    expect(text.match(/member remove \w+/g)).toEqual(["member remove 3"]);
  }
});

test("the recovery commands are those that the member's cluster can carry out", () => {
  const learner = { ...MEMBER, isLearner: true };
  expect(new LostDataError("Lost", learner, [learner, OTHERS[0], OTHERS[1]]).message).toContain(
    "`etcdctl member remove a1`, then `etcdctl member add m1 --peer-urls=http://10.0.0.1:2380 --learner`",
  );
  const text = new LostDataError("Lost", MEMBER, [MEMBER, OTHERS[0]]).message;
  expect(text).toContain("run `etcdutl recover` on it");
  expect(text).not.toContain("member remove");
  const beside = new LostDataError("Lost", MEMBER, [MEMBER, { ...OTHERS[0], isLearner: true }]).message;
  expect(beside).toContain("stop the learner, which has no majority alone, run `etcdutl recover` on it");
});
