// Moves the soak's leader from member to member, and restarts the last member with alternating signals.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../support/harness.mjs";

/** @typedef {import("./cluster.mjs").Cluster} Cluster */

const SIGNALS = ["SIGTERM", "SIGKILL"];
/** As shares of the pause. After the longest, the member needs a snapshot from the leader. */
const DOWNTIMES = [0, 0.05, 0.35, 0, 0.1];

/**
 * Uses each signal at least once, however slow the machine is.
 * @param {Cluster} cluster @param {import("./journal.mjs").Journal} journal
 * @param {number} pauseMs between two faults @param {number} endMs by `performance.now`
 * @returns {Promise<void>}
 */
export async function runFaults(cluster, journal, pauseMs, endMs) {
  for (let round = 0; round < SIGNALS.length || performance.now() + 2 * pauseMs < endMs; round++) {
    const signal = SIGNALS[round % SIGNALS.length];
    const downMs = pauseMs * DOWNTIMES[round % DOWNTIMES.length];
    await sleep(pauseMs);
    await journal.attempt("leader moves", () => eventually("the leader moves", () => moveLeader(cluster)));
    await sleep(pauseMs - downMs);
    await journal.attempt(`restarts by ${signal}`, () => restart(cluster, signal, downMs));
  }
}

/** @param {Cluster} cluster */
async function moveLeader(cluster) {
  const statuses = await cluster.statuses();
  const from = statuses.findIndex(({ header, leader }) => header.memberId === leader);
  assert(from >= 0, "the cluster has no leader");
  const { memberId } = statuses[(from + 1) % statuses.length].header;
  await cluster.root.maintenance.moveLeader(memberId, { endpoint: cluster.members[from].endpoint });
}

/** @param {Cluster} cluster @param {NodeJS.Signals} signal @param {number} downMs */
async function restart(cluster, signal, downMs) {
  const member = cluster.members.at(-1);
  const hadExited = member.process.hasEnded;
  const end = await member.stop(signal);
  await sleep(downMs);
  member.start();
  await cluster.untilServing(member);
  assert(
    !hadExited && (end.code === 0 || end.signal === signal),
    `${member.name} has exited with ${end.signal ?? end.code}`,
  );
}
