// The paced loads on a Kubernetes API server: a runaway, and its well-behaved neighbor.

import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { type Api, ApiError } from "../kubernetes/api.js";

export const NAMESPACES = "/api/v1/namespaces";

/** Writes at least this often and this long. Some writes must fail, and only by the quota of the prefix. */
export async function runAway(
  prefix: string,
  calls: number,
  ms: number,
  write: (i: number) => Promise<unknown>,
): Promise<void> {
  let [sent, rejected] = [0, 0];
  for (const untilMs = performance.now() + ms; sent < calls || performance.now() < untilMs; sent++) {
    try {
      await write(sent);
    } catch (error) {
      if (!(error instanceof ApiError && error.message.includes(`quota exceeded: \\"${prefix}\\"`)))
        throw error;
      if (rejected++ === 0) console.log(error.message.trim());
      await sleep(20);
    }
  }
  console.log(`${prefix}: ${rejected} of ${sent} writes were rejected`);
  expect(rejected).toBeGreaterThan(0);
}

/** Creates, updates, lists and deletes objects, until the returned function asks for the failures. */
export function keepWorking(api: Api, check: () => Promise<void>): () => Promise<unknown[]> {
  const maps = `${NAMESPACES}/default/configmaps`;
  const failures: unknown[] = [];
  let [isOver, rounds] = [false, 0];
  const round = async (name: string): Promise<void> => {
    await api.call("POST", maps, { metadata: { name } });
    await api.call("PATCH", `${maps}/${name}`, { data: { name } });
    await api.call("GET", maps);
    await api.call("DELETE", `${maps}/${name}`);
    await check();
  };
  const working = (async (): Promise<void> => {
    for (; !isOver; await sleep(500)) await round(`m${rounds++}`).catch((error) => failures.push(error));
    console.log(`the neighbor made ${4 * rounds} calls, with ${failures.length} failures`);
  })();
  const stop = (): Promise<void> => {
    isOver = true;
    return working;
  };
  onTestFinished(stop);
  return () => stop().then(() => failures);
}
