// Tasks that share one session: the holder of a Mutex gets it again, and all others wait.

import { AsyncResource } from "node:async_hooks";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { utf8Text } from "#base";
import { type Client, type Lock, Mutex, Session } from "#client";
import { type EmbeddedMember, newMember } from "../../support/index.js";

let etcd: EmbeddedMember;
let client: Client;
let session: Session;

beforeAll(async () => {
  etcd = await newMember("embedded").start();
  client = etcd.client();
});
afterAll(() => etcd.destroy());
beforeEach(async () => {
  session = await Session.create(client, { ttl: 600 });
});
afterEach(() => session.close());

const mutex = (): Mutex => new Mutex(session, "locks/a");
const roundTrip = (): Promise<unknown> => client.kv.get("any");

function deferred(): { promise: Promise<void>; resolve: () => void } {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

/** Starts a task that holds the lock until `release` is called. */
function holdInTask(): { held: Promise<void>; release: () => Promise<void> } {
  const [held, done] = [deferred(), deferred()];
  const task = (async () => {
    await using _lock = await mutex().lock();
    held.resolve();
    await done.promise;
  })();
  const release = (): Promise<void> => {
    done.resolve();
    return task;
  };
  return { held: held.promise, release };
}

test("one warning names the option reentrant where the holder has to be guessed", async () => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  // A process emits each warning only once.
  vi.resetModules();
  const fresh = await import("#client");
  const own = new fresh.Client({ endpoints: [etcd.endpoint] });
  onTestFinished(() => own.close());
  const shared = new fresh.Mutex(await fresh.Session.create(own, { ttl: 600 }), "locks/guessed");
  await (await shared.lock()).unlock();
  await shared.lock();
  expect(await shared.tryLock({ reentrant: true })).toBeDefined();
  expect(await shared.tryLock({ reentrant: false })).toBeUndefined();
  expect(emitWarning).not.toHaveBeenCalled();
  await new Promise((resolve) => setImmediate(() => resolve(shared.tryLock())));
  expect(emitWarning.mock.calls).toEqual([
    [expect.stringContaining("reentrant: true"), { code: "ETCD_MUTEX_GUESSED" }],
  ]);
  await shared.tryLock();
  expect(emitWarning).toHaveBeenCalledOnce();
});

describe("independent tasks", () => {
  test.each([0, 1, 3])("lose no update when they start %i round trips apart", async (distance) => {
    await client.kv.put("counter", "0");
    const revisions: number[] = [];
    const add = async (): Promise<void> => {
      await using lock = await mutex().lock();
      revisions.push(lock.revision);
      const count = Number(utf8Text((await client.kv.get("counter")).kvs[0].value));
      for (let i = 0; i < 5; i++) await roundTrip();
      await client.kv.put("counter", String(count + 1));
    };
    const tasks: Promise<void>[] = [];
    for (let i = 0; i < 5; i++) {
      tasks.push(add());
      for (let step = 0; step < distance; step++) await roundTrip();
    }
    await Promise.all(tasks);
    expect(utf8Text((await client.kv.get("counter")).kvs[0].value)).toBe("5");
    expect(revisions).toEqual([...new Set(revisions)].sort((a, b) => a - b));
  });

  test("include the code that started the holder and is woken by it", async () => {
    const { held, release } = holdInTask();
    await held;
    expect(await mutex().tryLock()).toBe(undefined);
    await release();
    expect(await mutex().tryLock()).toBeDefined();
  });

  test("include callbacks of events, even those that the holder registered", async () => {
    await using _lock = await mutex().lock();
    const fromCallback = new Promise((resolve) => {
      setImmediate(AsyncResource.bind(() => resolve(mutex().tryLock())));
    });
    expect(await fromCallback).toBe(undefined);
  });

  test("include a former holder", async () => {
    await (await mutex().lock()).unlock();
    const { held, release } = holdInTask();
    await held;
    expect(await mutex().tryLock()).toBe(undefined);
    await release();
  });

  test("include the holder of another lock", async () => {
    const { held, release } = holdInTask();
    await using _other = await new Mutex(session, "locks/b").lock();
    await held;
    expect(await mutex().tryLock()).toBe(undefined);
    await release();
  });

  test("can give up, and fail when the session ends", async () => {
    const { held, release } = holdInTask();
    await held;
    const abort = new AbortController();
    const [first, second, third] = [mutex().lock({ signal: abort.signal }), mutex().lock(), mutex().lock()];
    abort.abort(new Error("no time"));
    await expect(first).rejects.toThrow("context canceled: no time");
    await release();
    await second;
    await Promise.all([expect(third).rejects.toThrow("mutex: session is expired"), session.close()]);
  });
});

describe("the holder", () => {
  const acquisitions: Record<string, () => Promise<Lock>> = {
    directly: () => mutex().lock(),
    "with tryLock": () => mutex().tryLock() as Promise<Lock>,
    "through an async function": async () => mutex().lock(),
    "through a function that does more afterwards": async () => {
      const lock = await mutex().lock();
      await roundTrip();
      return lock;
    },
    "through then": () =>
      mutex()
        .lock()
        .then((lock) => roundTrip().then(() => lock)),
    "in a race": () => Promise.race([mutex().lock(), new Promise<never>(() => {})]),
  };

  test.each(Object.keys(acquisitions))("that acquired the lock %s gets it again", async (way) => {
    const outer = await acquisitions[way]();
    const nested = async (): Promise<Lock | undefined> => {
      await roundTrip();
      await new Promise(setImmediate);
      return mutex().tryLock();
    };
    expect((await nested())?.revision).toBe(outer.revision);
    expect((await mutex().lock()).revision).toBe(outer.revision);
  });

  test("passes tasks that wait, and its first unlock lets them proceed", async () => {
    const start = deferred();
    const waiter = start.promise.then(() => mutex().lock());
    const outer = await mutex().lock();
    start.resolve();
    await roundTrip();
    const inner = await mutex().lock();
    expect(inner.revision).toBe(outer.revision);
    await inner.unlock();
    const next = await waiter;
    await outer.unlock();
    expect([next.revision > outer.revision, await next.whileHeld([])]).toEqual([true, true]);
  });

  test("competes anew if its key was deleted", async () => {
    const lost = await mutex().lock();
    await client.kv.delete(lost.key);
    expect((await mutex().lock()).revision).toBeGreaterThan(lost.revision);
  });
});

test("the option `reentrant` overrides the choice", async () => {
  const own = await mutex().lock();
  expect(await mutex().tryLock({ reentrant: false })).toBe(undefined);
  await own.unlock();
  const { held, release } = holdInTask();
  await held;
  expect(await mutex().tryLock({ reentrant: true })).toBeDefined();
  await release();
});
