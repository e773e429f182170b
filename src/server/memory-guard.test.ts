import { expect, test } from "vitest";
import { SILENT } from "#base";
import { planMemory, RUNTIME_BYTES } from "#config";
import { Consumer, Ledger, levelNumber, MemoryGauge } from "#fairness";
import { RpcServer } from "#rpc";
import { ManualClock } from "#testing";
import { SHORTAGE_LOG_INTERVAL_MS } from "./limits.js";
import { MemoryGuard } from "./memory-guard.js";
import { KEYS_WARNING_RATIO } from "./memory-warnings.js";

const MIB = 1024 * 1024;

/** Starts a guard over a model of a process. Closing connections frees `output`, but not `fixed`. */
function guarded(
  limitMib = 256,
  heapLimitMib = Number.POSITIVE_INFINITY,
  requestMib = 2,
  mayReject = true,
  hasIoThreads = false,
) {
  const heap = {
    fixed: 20 * MIB,
    /** What only the kernel counts, or 0 if it reports nothing. */
    native: 0,
    sockets: 0,
    unread: 0,
    output: 0,
    /** Whether `output` stands for unfinished uploads, spread over connections that each hold little. */
    isSpread: false,
    garbage: 0,
    collections: 0,
    pauseMs: 0,
    closed: 0,
  };
  const store = { keyCount: 0, indexBytes: 0, freedIndexBytes: 0, untouchedIndexBytes: 0 };
  const leases = { keyBytes: 0 };
  const warnings: string[] = [];
  const clock = new ManualClock();
  const planFor = (bytes: number) => planMemory(bytes, requestMib * MIB, hasIoThreads);
  const plan = planFor(limitMib * MIB);
  const limit = {
    bytes: limitMib * MIB,
    used: () => heap.fixed + heap.output + heap.unread + heap.garbage,
    anonymous: (): number => heap.native && heap.native + limit.used(),
    sockets: () => heap.sockets,
    heapFill: () => (heap.fixed + heap.output + heap.garbage) / (heapLimitMib * MIB),
    collect: () => {
      heap.collections++;
      heap.garbage = 0;
      clock.standStill(heap.pauseMs);
    },
  };
  const shed = (bytes: number, sparedBytes: number, _: unknown, isLastResort = false): number => {
    if (heap.isSpread && !isLastResort) return 0;
    const freed = Math.max(0, Math.min(bytes, heap.output - sparedBytes));
    heap.output -= freed;
    heap.garbage += freed;
    heap.closed += Math.ceil(freed / MIB);
    return Math.ceil(freed / MIB);
  };
  const warn = (message: string, fields?: Readonly<Record<string, unknown>>): void =>
    void warnings.push(`${message}: ${fields?.["remedy"]}`);
  const logger = Object.assign(Object.create(SILENT), { warn });
  const { counters, memory } = new RpcServer().group;
  const connections = { counters, memory, shed };
  const listeners = { most: 0, limitConnections: (count: number): number => (listeners.most = count) };
  const watch = { releaseUnread: () => (heap.unread = 0) };
  const ledger = { connections: 0 };
  const gauge = new MemoryGauge();
  const guard = new MemoryGuard(
    limit,
    {
      gauge,
      store,
      leases,
      watch,
      connections,
      listeners,
      ledger,
      planFor,
      mayReject,
    },
    clock,
    logger,
  );
  guard.start();
  /** Makes live data take this part of the limit, and returns the level a second later. */
  const fillTo = (fill: number) => {
    heap.fixed = fill * limit.bytes - RUNTIME_BYTES;
    clock.advance(1000);
    return gauge.pressure.level;
  };
  return {
    heap,
    store,
    leases,
    warnings,
    clock,
    plan,
    guard,
    gauge,
    counters,
    limit,
    memory,
    listeners,
    ledger,
    fillTo,
  };
}

test("each level begins at its fill, and ends below it", () => {
  const { fillTo } = guarded();
  const levels = [0.65, 0.67, 0.77, 0.82, 0.87, 0.83, 0.77, 0.65].map(fillTo);
  expect(levels).toEqual([undefined, "tight", "tight", "full", "critical", "full", "tight", undefined]);
});

test("garbage is collected from the first level on, and is no reason to reject anything", () => {
  const { heap, warnings, clock, gauge } = guarded(1024);
  heap.garbage = 550 * MIB;
  clock.advance(1000);
  expect(heap.collections).toBe(0);
  [heap.output, heap.garbage] = [100 * MIB, 750 * MIB];
  clock.advance(1000);
  expect([heap.collections, heap.closed, gauge.pressure.level, warnings]).toEqual([1, 0, undefined, []]);
});

test("garbage that is not worth a collection yet makes memory no more than tight", () => {
  const { heap, clock, gauge, fillTo } = guarded();
  fillTo(0.77);
  heap.garbage = 0.03 * 256 * MIB;
  clock.advance(1000);
  expect([heap.collections, gauge.pressure.level]).toEqual([1, "tight"]);
});

test("a collection is repeated only when half of the room above live data has filled", () => {
  const { heap, clock, fillTo } = guarded();
  fillTo(0.7);
  const collections = [0, 0.06, 0.08].map((fill) => {
    heap.garbage = fill * 256 * MIB;
    clock.advance(10_000);
    return heap.collections;
  });
  expect(collections).toEqual([1, 1, 2]);
});

test("a shortage ends when what was released has been collected, and collections take little time until then", () => {
  const { heap, clock, gauge, fillTo } = guarded();
  heap.pauseMs = 100;
  fillTo(0.83);
  clock.advance(20_000);
  expect(heap.collections).toBe(5);
  [heap.fixed, heap.garbage] = [heap.fixed - 50 * MIB, 50 * MIB];
  clock.advance(6000);
  expect(gauge.pressure.level).toBeUndefined();
});

test.each([1024, Number.POSITIVE_INFINITY])("at %d MiB, V8's old generation is a limit too", (mib) => {
  const { heap, clock, gauge } = guarded(mib, 100);
  const outcomes = [
    [40, 35],
    [40, 45],
    [80, 0],
    [82, 0],
  ].map(([liveMib, garbageMib]) => {
    [heap.fixed, heap.garbage, heap.pauseMs] = [liveMib * MIB, garbageMib * MIB, 500];
    clock.advance(2000);
    return `${gauge.pressure.level} after ${heap.collections}`;
  });
  expect(outcomes).toEqual(["tight after 0", "undefined after 1", "full after 2", "full after 2"]);
});

test("closes as many connections as the old generation needs, however high the memory limit is", () => {
  const { heap, clock } = guarded(8192, 2048);
  heap.output = 0.86 * 2048 * MIB;
  clock.advance(1000);
  expect(heap.output / (2048 * MIB)).toBeCloseTo(0.73, 1);
});

test.each([
  ["is kept while memory is full", 90, 0, 0, false],
  ["is dropped if native buffers fill the rest", 100, 0, 0, true],
  ["is dropped if socket buffers fill the rest", 40, 60, 0, true],
  ["is dropped if idle sockets fill the rest", 40, 0, 15_000, true],
])("output %s", (_, nativeMib, socketMib, connections, isDropped) => {
  const { heap, clock, ledger } = guarded();
  [heap.output, heap.native, heap.sockets] = [100 * MIB, nativeMib * MIB, socketMib * MIB];
  ledger.connections = connections;
  clock.advance(1000);
  expect(heap.closed > 0).toBe(isDropped);
});

test("drops the events that watchers have not read before it closes a connection, but not while memory is only tight", () => {
  const { heap, clock } = guarded();
  heap.unread = 70 * MIB;
  clock.advance(1000);
  expect([heap.collections, heap.unread]).toEqual([1, 70 * MIB]);
  heap.output = 50 * MIB;
  clock.advance(1000);
  expect([heap.unread, heap.closed]).toEqual([0, 0]);
});

test("follows a limit that is set, lowered and lifted", () => {
  const { heap, clock, gauge, limit, memory } = guarded(Number.POSITIVE_INFINITY);
  const outcomes = [Number.POSITIVE_INFINITY, 1024, 256, Number.POSITIVE_INFINITY].map((mib) => {
    [limit.bytes, heap.output, heap.closed] = [mib * MIB, 200 * MIB, 0];
    clock.advance(1000);
    return [memory.waiting.limit / MIB, heap.closed > 0, gauge.claim(100 * MIB) === "granted"];
  });
  expect(outcomes).toEqual([
    [2048, false, true],
    [464, false, true],
    [60, true, false],
    [2048, false, true],
  ]);
});

test("a port is limited only while memory is full, and counts known connections only at the last level", () => {
  const { plan, ledger, listeners, fillTo } = guarded();
  ledger.connections = 10;
  const limits = [0.77, 0.82, 0.87].map((fill) => fillTo(fill) && listeners.most);
  expect(limits).toEqual([Number.POSITIVE_INFINITY, plan.connections + 10, plan.connections]);
});

test("senders are held back sooner while memory is tight", () => {
  const { memory, fillTo } = guarded();
  memory.waiting.bytes = 20 * MIB;
  const areHeld = [0.6, 0.7, 0.6].map((fill) => {
    fillTo(fill);
    return memory.isTight;
  });
  expect(areHeld).toEqual([false, true, false]);
});

test("memory that the key index has not touched, or that is not resident, does not count", () => {
  const { store, limit, fillTo } = guarded();
  store.untouchedIndexBytes = 0.3 * 256 * MIB;
  expect(fillTo(0.9)).toBeUndefined();
  Object.assign(limit, { resident: () => 100 * MIB });
  expect(fillTo(5)).toBeUndefined();
});

test("sheds only as much output as necessary, and rejects no growth for what it has shed", () => {
  const { heap, warnings, clock, gauge } = guarded();
  heap.output = 150 * MIB;
  clock.advance(200);
  expect([Math.round(heap.output / MIB), gauge.pressure.level]).toEqual([73, "tight"]);
  expect(warnings).toEqual([expect.stringContaining("close to the memory limit")]);
});

test("closes no connection in vain when something else fills the memory", () => {
  const { heap, clock, fillTo } = guarded();
  heap.output = 8 * MIB;
  expect([fillTo(0.85), heap.closed]).toEqual(["critical", 0]);
  heap.output = 30 * MIB;
  clock.advance(1000);
  expect(Math.round(heap.output / MIB)).toBe(10);
});

test("closes connections that each hold little only from a step above the last level", () => {
  const { heap, clock, fillTo, limit } = guarded();
  [heap.output, heap.isSpread] = [0.25 * limit.bytes, true];
  expect([fillTo(0.6), heap.closed]).toEqual(["critical", 0]);
  heap.output += 0.05 * limit.bytes;
  clock.advance(1000);
  expect(heap.output).toBeLessThan(0.2 * limit.bytes);
});

test("closes no such connection for a full old generation", () => {
  const { heap, clock, gauge, limit } = guarded();
  [heap.output, heap.isSpread] = [30 * MIB, true];
  limit.heapFill = () => 0.95;
  clock.advance(2000);
  expect([gauge.pressure.level, heap.closed]).toEqual(["critical", 0]);
});

test("closes no connection for garbage that has grown since the last collection", () => {
  const { heap, clock, fillTo } = guarded();
  [heap.output, heap.pauseMs] = [8 * MIB, 100];
  fillTo(0.85);
  heap.output = 12 * MIB;
  clock.advance(1000);
  expect([heap.collections, heap.closed]).toEqual([1, 0]);
});

test("a claim waits for a collection, and for the sample that follows other claims", () => {
  const { heap, clock, gauge } = guarded();
  heap.garbage = 50 * MIB;
  clock.advance(1000);
  const results: string[] = [];
  const claim = (...sizes: number[]) => results.push(...sizes.map((mib) => gauge.claim(mib * MIB)));
  claim(30, 30);
  gauge.afterSample(() => claim(90, 30));
  clock.advance(1000);
  expect(results).toEqual(["granted", "unmeasured", "granted", "unmeasured"]);
});

test.each([
  [500, "granted"],
  [2000, "denied"],
])("if other memory is freed after %i ms, a claim is %s", (ms, expected) => {
  const { heap, clock, gauge } = guarded();
  heap.fixed = 60 * MIB;
  clock.advance(1000);
  let result = "";
  const claim = (): void => {
    result = gauge.claim(90 * MIB);
    if (result === "unmeasured") gauge.afterSample(claim);
  };
  claim();
  clock.advance(ms);
  heap.fixed = 20 * MIB;
  clock.advance(1000);
  expect(result).toBe(expected);
});

test("a claim that misses samples is denied all the same, and a later one gets its own second", () => {
  const { clock, gauge, fillTo } = guarded();
  fillTo(0.76);
  const results = Array.from({ length: 8 }, () => {
    clock.advance(200);
    return gauge.claim(90 * MIB);
  });
  clock.advance(1000);
  expect([results[0], results.at(-1), gauge.claim(90 * MIB)]).toEqual(["unmeasured", "denied", "unmeasured"]);
});

test("what a claim is granted stays clear of the last level", () => {
  const { gauge, fillTo } = guarded();
  expect(fillTo(gauge.pressure.sampled.memory + gauge.pressure.freeBytes / (256 * MIB) + 0.01)).toBe("full");
});

test("claims cannot keep a member collecting", () => {
  const { heap, clock, gauge } = guarded();
  heap.pauseMs = 100;
  const claim = (): void => {
    gauge.claim(60 * MIB);
    gauge.claim(60 * MIB);
    gauge.afterSample(claim);
  };
  claim();
  clock.advance(10_000);
  expect(heap.collections).toBeGreaterThan(10);
  expect(heap.collections).toBeLessThanOrEqual(21);
});

test("a claim that only garbage is in the way of is not denied for the patience that another has used up", () => {
  const { clock, gauge } = guarded();
  while (gauge.claim(200 * MIB) !== "denied") clock.advance(100);
  const claims = { first: gauge.claim(60 * MIB), second: gauge.claim(60 * MIB) };
  expect(claims).toEqual({ first: "granted", second: "unmeasured" });
});

test.each([
  {
    mayReject: true,
    scarcity: "memory",
    isPortLimited: true,
    hasClosed: true,
    claim: "denied",
    waitingMib: 60,
  },
  {
    mayReject: false,
    scarcity: undefined,
    isPortLimited: false,
    hasClosed: false,
    claim: "granted",
    waitingMib: 2048,
  },
])("with MemoryRejections=$mayReject, the last level is reported, and a claim is $claim", (expected) => {
  const { mayReject } = expected;
  const { heap, clock, gauge, listeners, memory, fillTo } = guarded(256, undefined, undefined, mayReject);
  const ledger = new Ledger(gauge);
  const leaker = new Consumer("user=a", {});
  heap.output = 30 * MIB;
  fillTo(0.87);
  ledger.add(leaker, "watchers", 100_000);
  while (gauge.claim(90 * MIB) === "unmeasured") clock.advance(100);
  expect({ level: levelNumber(gauge.pressure), isTight: memory.isMemoryTight }).toEqual({
    level: 3,
    isTight: true,
  });
  expect(ledger.lastScarcity(1)).toBe(expected.scarcity);
  expect({
    mayReject,
    scarcity: ledger.scarcity(leaker, "watchers"),
    isPortLimited: Number.isFinite(listeners.most),
    hasClosed: heap.closed > 0,
    claim: gauge.claim(90 * MIB),
    waitingMib: memory.waiting.limit / MIB,
  }).toEqual(expected);
});

test("the last level is logged once a minute while no connection is closed", () => {
  const { warnings, clock, fillTo } = guarded();
  fillTo(0.87);
  clock.advance(1.5 * SHORTAGE_LOG_INTERVAL_MS);
  expect(warnings).toHaveLength(2);
});

test.each([128, 192, 256, 1024, 8192])(
  "at %d MiB, the log warns of keys while 30 % of the limit is free",
  (mib) => {
    const { store, warnings, clock, gauge } = guarded(mib);
    for (; !warnings.some((text) => text.includes("keys are filling")); clock.advance(1000))
      store.indexBytes += (mib * MIB) / 1000;
    expect(gauge.keysRatio).toBeCloseTo(KEYS_WARNING_RATIO, 1);
    // An idle member uses about this much.
    expect(74 * MIB + store.indexBytes).toBeLessThan(0.7 * mib * MIB);
  },
);

test("the warning counts the keys of leases, and is repeated after growth or a cleanup", () => {
  const { store, leases, warnings, clock } = guarded();
  const countAfter = ([indexMib, leasedMib]: number[]): number => {
    [store.indexBytes, leases.keyBytes] = [indexMib * MIB, leasedMib * MIB];
    clock.advance(10_000);
    return warnings.filter((text) => text.includes("keys are filling")).length;
  };
  const steps = [
    [30, 0],
    [30, 30],
    [31, 31],
    [40, 40],
    [10, 10],
    [30, 30],
  ];
  expect(steps.map(countAfter)).toEqual([0, 1, 1, 2, 2, 3]);
});

test.each([
  { after: "updates", indexMib: 35, freedMib: 35, isReported: true },
  { after: "a compaction", indexMib: 2, freedMib: 68, isReported: true },
  { after: "a restart", indexMib: 2, freedMib: 0, isReported: false },
])(
  "after $after, the memory that the index holds is reported, with a higher limit: $isReported",
  ({ indexMib, freedMib, isReported }) => {
    const { store, gauge, clock, warnings } = guarded();
    Object.assign(store, { indexBytes: indexMib * MIB, freedIndexBytes: freedMib * MIB });
    clock.advance(10_000);
    expect(gauge.keysRatio >= KEYS_WARNING_RATIO).toBe(isReported);
    expect(warnings.some((text) => /keys are filling.*376 MiB.*restart/.test(text))).toBe(isReported);
  },
);

test("warns once about a limit that is too low for the keys, and names a sufficient one", () => {
  const { store, warnings, clock } = guarded();
  store.indexBytes = 50 * MIB;
  clock.advance(10_000);
  expect(warnings).toEqual([expect.stringMatching(/too low.*at least 296 MiB$/)]);
  expect(guarded(192).warnings).toEqual([expect.stringMatching(/too low.*at least 256 MiB$/)]);
});

test("warns about a limit that is too low for the largest request", () => {
  const remedy = /at least 576 MiB, or lower --max-request-bytes$/;
  expect(guarded(512, undefined, 10).warnings).toEqual([expect.stringMatching(remedy)]);
  expect(guarded(576, undefined, 10).warnings).toEqual([]);
});

test("a member with I/O threads needs their memory too", () => {
  const warningsAt = (limitMib: number) => guarded(limitMib, undefined, undefined, undefined, true).warnings;
  expect(warningsAt(256)).toEqual([expect.stringMatching(/too low.*at least 301 MiB$/)]);
  expect(warningsAt(301)).toEqual([]);
});

test("does nothing after it was stopped", () => {
  const { heap, clock, guard } = guarded();
  guard.stop();
  heap.garbage = 200 * MIB;
  clock.advance(1000);
  expect(heap.collections).toBe(0);
});

test("sheds output that is built faster than its timer fires", () => {
  const { heap, counters, guard, limit } = guarded();
  for (let i = 0; i < 1000; i++) {
    heap.output += MIB;
    counters.messageBytesSent += MIB;
    guard.afterTraffic();
    expect(heap.fixed + heap.output + RUNTIME_BYTES).toBeLessThan(0.92 * limit.bytes);
  }
});

test("collects the garbage of input that is read faster than its timer fires", () => {
  const { heap, counters, guard, limit } = guarded();
  for (let i = 0; i < 1000; i++) {
    heap.garbage += MIB;
    counters.bytesRead += MIB;
    guard.afterTraffic();
    expect(heap.fixed + heap.garbage + RUNTIME_BYTES).toBeLessThan(0.7 * limit.bytes);
  }
});
