// Tests the flags that only other members can observe: intervals and votes.

import { expect, test } from "vitest";
import { Client } from "#client";
import { until } from "#testing";
import { type EtcdProcess, newMember, newPlaces } from "../../support/index.js";
import { useScratch } from "./scratch.js";

const scratch = useScratch();
/** Some ten heartbeats. */
const BYTES = 500;

/**
 * Starts the first members of a cluster of two. @param flags of each @returns their endpoints and processes
 */
async function startOf(...flags: readonly string[][]): Promise<{ endpoint: string; etcd: EtcdProcess }[]> {
  const places = await newPlaces(["m0", "m1"]);
  return flags.map((own, i) => {
    const member = newMember("process", own, undefined, places[i]);
    scratch.closers.push(() => member.destroy());
    return { endpoint: member.endpoint, etcd: member.launch() };
  });
}

test("--heartbeat-interval takes effect", async () => {
  const election = ["--election-timeout", "1000"];
  const members = await startOf(
    ["--heartbeat-interval", "5", ...election],
    ["--heartbeat-interval", "200", ...election],
  );
  await Promise.all(members.map(({ etcd }) => etcd.ready()));
  const clients = members.map(({ endpoint }) => new Client({ endpoints: [endpoint] }));
  for (const client of clients) scratch.closers.push(() => client.close());
  /** How long a leader takes to send so many bytes to an idle follower. */
  const timeOf = async (leader: number): Promise<number> => {
    const { leader: current, header } = await clients[leader].maintenance.status();
    if (current !== header.memberId) await clients[1 - leader].maintenance.moveLeader(header.memberId);
    const sent = async (): Promise<number> => {
      const answer = await fetch(`http://${members[leader].endpoint}/metrics`);
      return Number(/^etcd_network_peer_sent_bytes_total\{.*\} (\d+)$/m.exec(await answer.text())?.[1]);
    };
    const sendMore = async (): Promise<void> => {
      const end = (await sent()) + BYTES;
      await expect.poll(sent, { interval: 20 }).toBeGreaterThan(end);
    };
    await sendMore(); // the first messages of a leader are others
    const begun = performance.now();
    await sendMore();
    return performance.now() - begun;
  };
  // 40 times as long, where the machine can keep up with the short interval.
  expect(await timeOf(1)).toBeGreaterThan(2 * (await timeOf(0)));
});

test("--pre-vote and --election-timeout take effect", async () => {
  const times = ["--heartbeat-interval", "10", "--election-timeout", "50"];
  /** How often a member that has lost the other one campaigns, until it has done so five times. */
  const campaignsOf = async (...flags: string[]): Promise<{ asked: number; campaigned: number }> => {
    const [{ etcd }, other] = await startOf([...times, ...flags], times);
    await Promise.all([etcd.ready(), other.etcd.ready()]);
    await other.etcd.stop("SIGKILL");
    const seen = etcd.messages.length;
    const count = (what: string): number =>
      etcd.messages.slice(seen).filter((text) => text.includes(`became ${what} at term`)).length;
    await until(() => count("candidate") + count("pre-candidate") >= 5);
    return { asked: count("pre-candidate"), campaigned: count("candidate") };
  };
  expect((await campaignsOf("--pre-vote=false")).asked).toBe(0);
  expect((await campaignsOf()).campaigned).toBe(0);
});
