// Large values on a slow link, whose pauses look like a silent member. Every transfer that advances must end:
// a read, a write, the loading of a view, and a large event of its watch.

import type { Expectations, Program, Run } from "../run.js";
import type { Process } from "../scheduler.js";
import { SlowLink } from "../slow-link.js";
import { orUndefined } from "./holders.js";

const PREFIX = "large/";
const KEY = `${PREFIX}value`;
const VALUE_BYTES = 100_000;
/** All steps together may take as long as this many transfers of the value. */
const TRANSFERS_MAX = 30;
/** A large write to a dead member waits for the keepalive. */
const KEEPALIVE_MS = 37_000;

export function transfers(run: Run): Expectations {
  const { scheduler, server } = run;
  const bitsPerSecond = scheduler.pick([32_000, 64_000, 128_000, 512_000]);
  const steps = new Map<Process, string>();
  const large = (): string => String(server.revision).padEnd(VALUE_BYTES);
  server.requestBytesMax = 2 * VALUE_BYTES;
  server.put(KEY, large());

  const work = async ({ client, process, stop: signal }: Program): Promise<void> => {
    process.slowLink = {
      up: new SlowLink(scheduler, bitsPerSecond),
      down: new SlowLink(scheduler, bitsPerSecond),
    };
    const step = async <T>(name: string, attempt: () => Promise<T>): Promise<T | undefined> => {
      steps.set(process, name);
      for (; !signal.aborted; await scheduler.sleep(250, signal)) {
        const result = await orUndefined(attempt());
        if (result === undefined) continue;
        run.count(`slow ${name} ended`);
        return result;
      }
      return undefined;
    };
    const options = { signal, timeoutMs: Number.POSITIVE_INFINITY };
    await step("read", () => client.kv.get(KEY, options));
    await step("write", () =>
      client.kv.put("upload", large(), { ...options, repeatable: scheduler.chance(0.5) }),
    );
    const view = await step("view", () => client.view(PREFIX, { signal }));
    const value = large();
    if (view !== undefined) server.put(KEY, value);
    await step("event", async () => view?.get(KEY) === value || undefined);
    steps.delete(process);
    await scheduler.sleep(1e9, signal);
  };
  run.supervise("reader", work);
  return {
    ownMs: KEEPALIVE_MS + (TRANSFERS_MAX * 8000 * VALUE_BYTES) / bitsPerSecond,
    pending() {
      const [, name] = [...steps].find(([{ isOver }]) => !isOver) ?? [];
      return name && `a ${name} on a slow link does not end`;
    },
  };
}
