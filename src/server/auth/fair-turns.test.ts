// Tests that a client with many logins delays only itself, and that abandoned requests delay no one.

import { expect, test } from "vitest";
import { FairTurns } from "./fair-turns.js";

interface Asked {
  readonly name: string;
  readonly outcome: Promise<string | undefined>;
  cancelled: boolean;
}

/** Turns whose work ends when `finish` is called. */
function turns(waitingMax: number) {
  const fair = new FairTurns(1, waitingMax);
  const order: string[] = [];
  const ends: (() => void)[] = [];
  const ask = (remote: string): Asked => {
    const claimant = { remote, cancelled: false };
    const outcome = fair.run(claimant, async () => {
      order.push(remote);
      await new Promise<void>((resolve) => ends.push(resolve));
      return remote;
    });
    return Object.assign(claimant, { name: remote, outcome });
  };
  const finish = async (): Promise<void> => {
    while (ends.length > 0) {
      ends.shift()?.();
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { ask, finish, order };
}

test("addresses take turns, and so do the connections of each", async () => {
  const { ask, finish, order } = turns(100);
  for (let i = 0; i < 4; i++) ask("evil:1");
  for (const remote of ["evil:2", "[::1]:7", "[::1]:8", "good:1"]) ask(remote);
  await finish();
  expect(order).toEqual(["evil:1", "evil:1", "[::1]:7", "good:1", "evil:2", "[::1]:8", "evil:1", "evil:1"]);
});

test("a full queue rejects the clients with the most requests", async () => {
  const { ask, finish, order } = turns(4);
  const flood = Array.from({ length: 10 }, () => ask("evil:1"));
  const others = [ask("evil:2"), ask("good:1")];
  await finish();
  const answered = await Promise.all([...flood, ...others].map(({ outcome }) => outcome));
  expect(answered.filter((outcome) => outcome === undefined)).toHaveLength(7);
  expect(answered.slice(-2)).toEqual(["evil:2", "good:1"]);
  expect(order).toHaveLength(5);
});

test("clients that have gone take no turn and no slot", async () => {
  const { ask, finish, order } = turns(4);
  const flood = Array.from({ length: 5 }, (_, i) => ask(`evil:${i}`));
  for (const one of flood) one.cancelled = true;
  const late = Array.from({ length: 4 }, () => ask("good:1"));
  await finish();
  expect(order).toEqual(["evil:0", ...late.map(({ name }) => name)]);
  expect(await flood[1].outcome).toBeUndefined();
});
