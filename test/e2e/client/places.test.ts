// Tests a lock and a semaphore while members are killed and partitioned. What each client believes that it
// holds is compared with what all the others believe.

import { expect, test } from "vitest";
import { type Client, EtcdError, type Lock, op } from "#client";
import { Etcd } from "#embed";

const CALLERS = 4;
const ROUNDS = 3;

/**
 * Lets callers hold `name` again and again. @returns the largest number of them that held it at the same time
 */
async function contest(name: string, holders: number, connect: () => Client): Promise<number> {
  const inside = new Set<Lock>();
  let most = 0;
  const enter = async (lock: Lock): Promise<void> => {
    inside.add(lock);
    // A holder that has learnt of its loss has left.
    most = Math.max(most, [...inside].filter(({ remainingMs }) => remainingMs > 0).length);
    // The first holder stays until every place is taken. Brief holders could take turns and never meet.
    await expect.poll(() => most >= holders || lock.remainingMs <= 0).toBe(true);
    // Fails at a member that is killed.
    await lock.whileHeld([op.put("data", "x")], { repeatable: true }).catch(() => {});
    inside.delete(lock);
  };
  const run = async (): Promise<void> => {
    const client = connect();
    for (let left = ROUNDS; left > 0;) {
      try {
        await client.lock(name, { ttl: 3, holders }, enter);
        left--;
      } catch (error) {
        // The lock was lost.
        if (!(error instanceof EtcdError)) throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, run));
  return most;
}

test("a lock has one holder, and a semaphore keeps its limit, whatever happens to the members", async () => {
  const settings = { electionTimeoutMs: 500, heartbeatIntervalMs: 50 };
  await using cluster = await Etcd.cluster(3, { memory: true, settings });
  const contests = Promise.all(
    [1, 2].map((holders) => contest(`l${holders}`, holders, () => cluster.client())),
  );
  const killed = await cluster.leader();
  await cluster.kill(killed);
  const alone = await cluster.leader();
  cluster.partition([alone]);
  await cluster.restart(killed);
  await cluster.leader();
  cluster.heal();
  expect(await contests).toEqual([1, 2]);
});
