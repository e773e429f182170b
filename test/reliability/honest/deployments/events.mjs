// What happens to a deployment in the middle of its script.

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../../support/harness.mjs";

const OUTAGE_MS = 45_000;
const REBOOT_MS = 8000;
const BETWEEN_RESTARTS_MS = 2000;
const MOVE_LEADER_MS = 30_000;

/**
 * @typedef {object} Event
 * @property {number} leaseSeconds a TTL with which a lease can survive the event
 * @property {boolean} disrupts whether calls may fail meanwhile
 * @property {boolean} [onlyWaits] whether other deployments may use the CPU meanwhile, because no member starts
 * @property {(deployment: import("./deployment.mjs").Deployment, watched: number) => Promise<unknown>} [run]
 *   `watched` is the index of the member that serves the idle watch
 */

/** @type {Record<string, Event>} */
export const EVENTS = {
  calm: { leaseSeconds: 10, disrupts: false },
  "new-user": {
    leaseSeconds: 10,
    disrupts: false,
    run: (deployment) => deployment.etcdctl("user add new:secret"),
  },
  restart: { leaseSeconds: 45, disrupts: true, run: restartAll },
  "power-loss": { leaseSeconds: 45, disrupts: true, run: losePower },
  outage: { leaseSeconds: 120, disrupts: true, onlyWaits: true, run: dropClientPackets },
};

/** @type {Event["run"]} */
async function restartAll(deployment) {
  for (const member of deployment.members) {
    await member.process.stop();
    await deployment.startMember(member);
    await sleep(BETWEEN_RESTARTS_MS);
  }
}

/**
 * The member with the idle watch becomes the leader first. Otherwise chance would decide whether the watch is
 * affected, and the two servers could not be compared.
 * @type {Event["run"]}
 */
async function losePower(deployment, watched) {
  const { network, members, urls } = deployment;
  const leader = members[watched];
  const id = (await deployment.etcdctl("endpoint status", { urls: [urls[watched]] })).split(", ")[1];
  const leads = async () => {
    if ((await deployment.metric("etcd_server_is_leader"))[watched] === 1) return true;
    await deployment.etcdctl(`move-leader ${id}`);
    return false;
  };
  await eventually(`${leader.name} is the leader`, leads, MOVE_LEADER_MS);
  await network.unplug(leader.name);
  await leader.process.kill();
  await sleep(REBOOT_MS);
  await network.powerOn(leader.name, leader.address);
  await deployment.startMember(leader);
}

/** @type {Event["run"]} */
async function dropClientPackets({ network }) {
  await network.setOutage(true);
  await sleep(OUTAGE_MS);
  await network.setOutage(false);
}
