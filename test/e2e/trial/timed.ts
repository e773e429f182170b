// The parts of harmless.test.ts whose subject is time itself: a load at a fixed rate, and a kill at a moment.

import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "#client";
import type { TrialProcess } from "./command.js";

const PUTS_PER_SECOND = 500;
const SECONDS = Number(process.env.TRIAL_SECONDS ?? 20);

/** Sends puts and linearizable gets at a fixed rate, whatever their latency. */
export async function measure(client: Client, latencies: number[]): Promise<void> {
  const value = "x".repeat(1000);
  const timed = async (request: () => Promise<unknown>): Promise<void> => {
    const beganMs = performance.now();
    await request();
    latencies.push(performance.now() - beganMs);
  };
  const requests: Promise<void>[] = [];
  const beganMs = performance.now();
  for (let i = 0; i < SECONDS * PUTS_PER_SECOND; i++) {
    const earlyMs = beganMs + (1000 * i) / PUTS_PER_SECOND - performance.now();
    if (earlyMs > 0) await sleep(earlyMs);
    const key = `/measured/${i % 1000}`;
    requests.push(
      timed(() => client.kv.put(key, value)),
      timed(() => client.kv.get(key)),
    );
  }
  await Promise.all(requests);
}

export async function killAfter(trial: TrialProcess, ms: number): Promise<number | string> {
  await sleep(ms);
  return trial.signal("SIGKILL");
}
