// Plain reads and writes. A write is applied at most once, and exactly once if it was acknowledged. A read
// sees every write that was acknowledged before it began. Both end in time once a quorum is reachable.

import { utf8Text } from "#client";
import type { Expectations, Program, Run } from "../run.js";
import type { Process } from "../scheduler.js";
import { orUndefined } from "./holders.js";

const KEY = "register";

interface OpenCall {
  readonly kind: "read" | "write";
  readonly process: Process;
  readonly beganAt: number;
}

export function calls(run: Run): Expectations {
  const { scheduler, server, bounds } = run;
  /** The revision of each value that was written. */
  const applied = new Map<string, number>();
  const open = new Set<OpenCall>();
  /** Processes that have not written since the faults ended. */
  const starved = new Set<Process>();
  let writes = 0;
  let acknowledged = 0;
  server.onCommit = ([{ entry }], revision) => {
    run.check(!applied.has(entry!.value), "a write was applied twice");
    applied.set(entry!.value, revision);
  };

  const write = async ({ client, process }: Program): Promise<void> => {
    const value = String(++writes);
    const { header } = await client.kv.put(KEY, value);
    run.count("write acknowledged");
    run.check(applied.get(value) === header.revision, "a write was acknowledged and not applied");
    acknowledged = Math.max(acknowledged, header.revision);
    if (!run.hasFaults) starved.delete(process);
  };
  const read = async ({ client }: Program): Promise<void> => {
    const before = acknowledged;
    const [kv] = (await client.kv.get(KEY)).kvs;
    const revision = kv === undefined ? 0 : applied.get(utf8Text(kv.value))!;
    run.check(revision >= before, "a read has missed an acknowledged write");
  };
  const use = async (program: Program): Promise<void> => {
    const { process, stop } = program;
    starved.add(process);
    while (!stop.aborted) {
      const call: OpenCall = { kind: scheduler.pick(["read", "write"]), process, beganAt: scheduler.now };
      open.add(call);
      void orUndefined(call.kind === "read" ? read(program) : write(program)).finally(() =>
        open.delete(call),
      );
      await scheduler.sleep(100 + scheduler.duration(2000), stop);
    }
  };
  for (let i = 0; i < 2; i++) run.supervise("caller", use);

  const checkEnded = (kind: OpenCall["kind"], ms: number): void =>
    run.afterQuorum(ms, () => {
      const isLate = (call: OpenCall): boolean =>
        call.kind === kind && !call.process.isOver && call.beganAt <= scheduler.now - ms;
      run.check(![...open].some(isLate), `a ${kind} has not ended ${ms} ms after a quorum was reachable`);
    });
  checkEnded("read", bounds.readsMs);
  checkEnded("write", bounds.callsMs);
  return {
    ownMs: 0,
    pending: () => ([...starved].some(({ isOver }) => !isOver) ? "a caller cannot write" : undefined),
  };
}
