// The benchmark's catch-up section measures how fast a member recovers after it has missed many writes. The
// leader's log no longer has them, so the member needs a database snapshot first. It has caught up when it
// responds to a linearizable get.

import { memory } from "./endpoints.mjs";
import { numberedPut, putMany } from "./keys.mjs";
import { MEBIBYTE } from "./report.mjs";
import { NO_WORSE } from "./targets.mjs";

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureCatchUp(pair, report, { keys }) {
  report.begin(`Catching up: ${keys} writes with a member of three down`);
  const results = await pair.each((members) => missWrites(members, keys));
  const row = (name, unit, better, field, target) =>
    report.add({ name, unit, better, ours: results[0][field], other: results[1][field], target });
  row("puts with a member down (client in Node, on the same machine)", "puts/s", "higher", "rate");
  row("the member, from its start to its first linearizable get", "ms", "lower", "backMs", NO_WORSE);
  row("resident memory of the leader after the writes", "MiB", "lower", "leaderMiB", NO_WORSE);
  row("resident memory of the member once it is back", "MiB", "lower", "memberMiB", NO_WORSE);
}

async function missWrites(members, count) {
  const leader = await members.leader();
  const member = members.all.find((one) => one !== leader);
  await member.stop();
  const seconds = await putMany(leader, count, (i) => numberedPut(i, "missed"));
  const leaderMiB = memory(leader.pid).rss / MEBIBYTE;
  const backMs = await member.start();
  return { rate: count / seconds, leaderMiB, backMs, memberMiB: memory(member.pid).rss / MEBIBYTE };
}
