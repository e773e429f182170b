// The service registry and views. A registration must end up with its latest value for as long as its process
// lives. A view must always show the store as it was at the view's revision, say that it is stale when it
// falls behind, and catch up after the faults.

import type { View } from "#client";
import { addNoSpaceFault, type Expectations, type Program, type Run, TTL } from "../run.js";
import type { Process } from "../scheduler.js";
import { orUndefined } from "./holders.js";

const PREFIX = "services/";
const SAMPLE_MS = 250;

function describe(entries: Iterable<readonly [string, string]>): string {
  return JSON.stringify([...entries].sort());
}

/** Starts processes that keep a view. Returns a function that describes a view that has not caught up. */
function startViewers(run: Run, count: number): () => string | undefined {
  const { server, scheduler } = run;
  const state = (): string =>
    describe(server.keysBelow(PREFIX).map((key) => [key, server.data.get(key)!.value]));
  const history = new Map([[server.revision, state()]]);
  server.onCommit = (_changes, revision) => history.set(revision, state());
  const views = new Map<Process, { view: View<string>; replayed: Map<string, string> }>();

  /** Time is counted in samples, so a pause of the process does not count. */
  const checkHonesty = async (view: View<string>, stop: AbortSignal): Promise<void> => {
    for (let samples = 0, shown = 0; !stop.aborted; await scheduler.sleep(SAMPLE_MS, stop)) {
      if (view.stale) run.count("view stale");
      const isMisleading = !view.stale && view.revision === shown && describe(view) !== state();
      samples = isMisleading ? samples + 1 : 0;
      shown = view.revision;
      run.check(samples * SAMPLE_MS <= run.bounds.staleMs, "a view gets no updates, and is not stale");
    }
  };

  const follow = async ({ client, process, stop: signal }: Program): Promise<void> => {
    let isOpen = false;
    const hasBug = scheduler.chance(0.2);
    const onRetry = (): void => {
      if (isOpen && hasBug) throw new Error("a callback has a bug");
    };
    const view = await orUndefined(client.view(PREFIX, { signal, onRetry }));
    if (view === undefined) return;
    isOpen = true;
    const replayed = new Map(view);
    views.set(process, { view, replayed });
    void checkHonesty(view, signal);
    let revision = view.revision;
    for await (const change of view.changes()) {
      run.count("change seen");
      run.check(view.revision >= revision, "a view went back");
      revision = view.revision;
      run.check(describe(view) === history.get(revision), "a view shows a state that never existed");
      run.check(change.previous === replayed.get(change.key), "a view skipped or repeated a change");
      if (change.type === "put") replayed.set(change.key, change.value);
      else replayed.delete(change.key);
    }
  };
  for (let i = 0; i < count; i++) run.supervise("viewer", follow);
  return () => {
    for (const [process, { view, replayed }] of views) {
      const isCurrent = !view.stale && describe(view) === state() && describe(replayed) === state();
      if (!process.isOver && !isCurrent) return `the view of ${process.name} is behind`;
    }
    return undefined;
  };
}

export function view(run: Run): Expectations {
  const { server, scheduler } = run;
  const pending = startViewers(run, 2);
  const { readsMs } = run.bounds;
  // The last write comes when a member may just have failed for good.
  run.afterQuorum(0, () => server.put(`${PREFIX}last`, "1"));
  run.afterQuorum(readsMs, () => run.check(pending() === undefined, `${pending()} after ${readsMs} ms`));
  const write = (): void => {
    const key = PREFIX + scheduler.random.below(5);
    if (scheduler.chance(0.3)) server.delete(key);
    else server.put(key, String(server.revision));
    if (scheduler.chance(0.1)) server.compact();
    if (run.hasFaults) scheduler.after(scheduler.duration(600), undefined, write);
  };
  write();
  return { ownMs: 0, pending };
}

export function registry(run: Run): Expectations {
  const { server, scheduler } = run;
  const laggingView = startViewers(run, 1);
  /** The latest value of each process that has registered and is not shutting down. */
  const wanted = new Map<Process, string>();

  const serve = async ({ client, process, stop: signal }: Program): Promise<void> => {
    const register = () => orUndefined(client.register(PREFIX + process.name, "0", { ttl: TTL, signal }));
    let registration = await register();
    while (registration === undefined) {
      await scheduler.sleep(500, signal);
      if (signal.aborted) return;
      registration = await register();
    }
    wanted.set(process, "0");
    for (let version = 1; !signal.aborted; version++) {
      await scheduler.sleep(run.hasFaults ? scheduler.duration(3000) : 1e6, signal);
      if (signal.aborted || !run.hasFaults) continue;
      run.count("registration updated");
      wanted.set(process, String(version));
      // A failed update promises nothing about the value.
      const forget = (): unknown => wanted.get(process) === String(version) && wanted.set(process, "any");
      void orUndefined(registration.update(String(version)).then(() => true)).then((ok) => ok || forget());
    }
    wanted.delete(process);
    await registration.close();
  };

  addNoSpaceFault(run);
  run.extraFaults.push(
    () => server.revokeAny(),
    () => {
      const keys = server.keysBelow(PREFIX);
      if (keys.length > 0) server.delete(scheduler.pick(keys));
    },
  );
  for (let i = 0; i < 2; i++) run.supervise("service", serve);
  const wrongKey = (): string | undefined => {
    for (const [{ name, isOver }, value] of wanted) {
      const found = server.data.get(PREFIX + name)?.value;
      const isRight = isOver ? found === undefined : found !== undefined && [found, "any"].includes(value);
      if (!isRight) return `${name} is registered as ${found} instead of ${isOver ? undefined : value}`;
    }
    return undefined;
  };
  return {
    // A lease has to expire, or a retry has to wait for its backoff.
    ownMs: 5000,
    pending: () => wrongKey() ?? laggingView(),
    atEnd: () => run.check(server.keysBelow(PREFIX).length === 0, "a registration is left behind"),
  };
}
