// Tests the queue of system calls that all stores of one directory share.

import { expect, onTestFinished, test } from "vitest";
import { ManualClock, turns } from "#testing";
import { CLEANUP_MS, Deadlines, SILENCE_MS, TimeoutError } from "./deadlines.js";
import { DirectoryCalls } from "./directory-calls.js";

function callsOf(directory: string) {
  const clock = new ManualClock();
  const deadlines = new Deadlines(directory, clock);
  return { calls: new DirectoryCalls(directory, deadlines), clock, deadlines };
}

/** Returns a system call that hangs until it is released, or the test ends. */
function hanging(): { call: () => Promise<void>; release: () => Promise<void> } {
  let resolve = (): void => {};
  const returned = new Promise<void>((given) => {
    resolve = given;
  });
  const release = (): Promise<void> => {
    resolve();
    return turns(1);
  };
  onTestFinished(release);
  return { call: () => returned, release };
}

test("the calls for one directory run one at a time, however it is spelled, and delay no other", async () => {
  const [first, second] = [hanging(), hanging()];
  for (const { call } of [first, second]) void callsOf("/backups").calls.run(call);
  await first.release();
  const ran: string[] = [];
  for (const path of ["/backups/a/..", "/other"]) void callsOf(path).calls.run(async () => ran.push(path));
  await turns(1);
  expect(ran).toEqual(["/other"]);
  await second.release();
  expect(ran).toEqual(["/other", "/backups/a/.."]);
});

test("a directory takes calls again as soon as the hung one returns, also if others are queued", async () => {
  const { calls, clock } = callsOf("/backups");
  const [hung, cleanup] = [hanging(), hanging()];
  const late = calls.run(hung.call);
  await turns(1);
  clock.advance(SILENCE_MS);
  await expect(late).rejects.toThrow(TimeoutError);
  await calls.cleanUp(cleanup.call);
  await hung.release();
  const next = calls.run(async () => "done").catch(String);
  await cleanup.release();
  expect(await next).toBe("done");
});

test("a call that is canceled by one store does not make the directory fail for another", async () => {
  const [closed, other, slow] = [callsOf("/backups"), callsOf("/backups"), hanging()];
  const canceled = closed.calls.run(slow.call);
  await turns(1);
  closed.deadlines.close();
  await expect(canceled).rejects.toThrow("was canceled");
  const next = other.calls.run(async () => "done").catch(String);
  await slow.release();
  expect(await next).toBe("done");
});

test("a closed store waits two seconds for a cleanup", async () => {
  const { calls, clock, deadlines } = callsOf("/backups");
  deadlines.close();
  const cleanup = calls.cleanUp(hanging().call).then(() => "given up");
  const stateAfter = async (ms: number): Promise<unknown> => {
    await turns(1);
    clock.advance(ms);
    return Promise.race([cleanup, turns(1).then(() => "waiting")]);
  };
  expect([await stateAfter(CLEANUP_MS - 1), await stateAfter(1)]).toEqual(["waiting", "given up"]);
});
