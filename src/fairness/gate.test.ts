// Tests the gate in front of a model of a log with group commit, whose disk and network are drawn from a
// seed.

import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { ManualClock, seeds } from "#testing";
import type { Account } from "./account.js";
import type { Work } from "./backlog.js";
import {
  ALONE_WINDOW_MIN,
  costOf,
  PROBE_INTERVAL_MS,
  STALL_RELEASE,
  WINDOW_MAX,
  WINDOW_MIN,
} from "./limits.js";
import { Pacer } from "./pacer.js";
import { PipelineGate } from "./pipeline-gate.js";
import { AdaptiveWindow } from "./window.js";

interface Hardware {
  readonly fsyncMs: number;
  readonly networkMs: number;
  readonly costPerMs: number;
}

/**
 * Everything that arrives during one fsync shares the next. The responses come one network round trip later.
 */
class ModelLog {
  nowMs = 0;
  private readonly events: { readonly atMs: number; readonly run: () => void }[] = [];
  private next: { readonly cost: number; readonly done: () => void }[] = [];
  private isWriting = false;

  constructor(public hardware: Hardware) {}

  after(delayMs: number, run: () => void): void {
    const atMs = this.nowMs + delayMs;
    this.events.splice(this.events.findLastIndex((event) => event.atMs <= atMs) + 1, 0, { atMs, run });
  }

  append(cost: number, done: () => void): void {
    this.next.push({ cost, done });
    if (!this.isWriting) this.after(0, () => this.write());
    this.isWriting = true;
  }

  run(forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.events[0].atMs < endMs;) {
      const { atMs, run } = this.events.shift()!;
      this.nowMs = atMs;
      run();
    }
  }

  private write(): void {
    const { next: batch, hardware } = this;
    this.next = [];
    this.isWriting = batch.length > 0;
    if (!this.isWriting) return;
    const diskMs = hardware.fsyncMs + batch.reduce((sum, { cost }) => sum + cost, 0) / hardware.costPerMs;
    this.after(diskMs, () => this.write());
    this.after(diskMs + hardware.networkMs, () => {
      for (const { done } of batch) done();
    });
  }
}

/** A member with clients. Without a gate it appends everything at once. */
class ModelMember {
  greedyCost = 0;
  latenciesMs: number[] = [];

  constructor(
    private readonly log: ModelLog,
    private readonly gate: PipelineGate | undefined,
  ) {
    const tick = (): void => {
      gate?.tick(log.nowMs);
      log.after(100, tick);
    };
    tick();
  }

  /** All clients share one address. */
  flood(connections: number, streams: number, cost: number): void {
    for (let i = 0; i < connections; i++) {
      const flow = { client: "host" };
      const again = (): void => {
        this.greedyCost += cost;
        this.submit(flow, cost, again);
      };
      for (let stream = 0; stream < streams; stream++) this.submit(flow, cost, again);
    }
  }

  trickle(everyMs: number, flow = { client: "host" }): void {
    const beganMs = this.log.nowMs;
    this.submit(flow, costOf(10), () => this.latenciesMs.push(this.log.nowMs - beganMs));
    this.log.after(everyMs, () => this.trickle(everyMs, flow));
  }

  /** Another client, which writes 20 objects of 20 KB at once. */
  burst(everyMs: number, flow = { client: "application" }): void {
    const beganMs = this.log.nowMs;
    for (let i = 0; i < 20; i++)
      this.submit(flow, costOf(20_000), () => this.latenciesMs.push(this.log.nowMs - beganMs));
    this.log.after(everyMs, () => this.burst(everyMs, flow));
  }

  private submit(flow: Account, cost: number, done: () => void): void {
    const { gate, log } = this;
    const start = (): void => {
      const enteredMs = log.nowMs;
      log.append(cost, () => {
        gate?.succeed(cost, enteredMs, log.nowMs);
        done();
      });
    };
    if (gate === undefined || gate.tryEnter(flow, cost)) start();
    else gate.enqueue({ account: flow, cost, bytes: cost, call: { cancelled: false }, start, drop() {} });
  }
}

function newGate(): PipelineGate {
  return new PipelineGate(new AdaptiveWindow(0), 1000);
}

/** From an NVMe disk in one rack to a spinning disk on another continent. */
function hardwareOf(random: SeededRandom): Hardware {
  const between = (low: number, high: number): number => low * (high / low) ** random.float();
  return { fsyncMs: between(0.2, 30), networkMs: between(0.1, 100), costPerMs: between(20_000, 100_000) };
}

/**
 * What a light client may have to wait: a small multiple of the idle latency, and the time for the minimal
 * window.
 */
function allowedMs({ fsyncMs, networkMs, costPerMs }: Hardware, members = 1): number {
  return 4 * (fsyncMs + networkMs) + (3.5 * members * WINDOW_MIN) / costPerMs;
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}

/**
 * This model is the worst case for a short pipeline: the disk idles for a whole round trip per window, which
 * costs up to 1 / WINDOW_GAIN, and the probes and the window's growth at the start come on top.
 */
const SHARED_THROUGHPUT = 0.5;
const RUN_MS = 4 * PROBE_INTERVAL_MS;

describe("in front of a log", () => {
  test.each(seeds(0, 12))(
    "a light client does not wait for a flood, which keeps most of its throughput (seed %i)",
    (seed) => {
      const random = new SeededRandom(seed);
      const hardware = hardwareOf(random);
      const cost = costOf([10_000, 100_000][random.below(2)]);
      const connections = [1, 50, 200][random.below(3)];
      const [gated, open] = [newGate(), undefined].map((gate) => {
        const log = new ModelLog(hardware);
        const member = new ModelMember(log, gate);
        member.trickle(100);
        log.run(1000);
        member.flood(connections, Math.ceil(50e6 / cost / connections), cost);
        log.run(RUN_MS);
        return member;
      });
      expect(gated.greedyCost).toBeGreaterThan(SHARED_THROUGHPUT * open.greedyCost);
      expect(median(gated.latenciesMs)).toBeLessThan(allowedMs(hardware));
      expect(Math.max(...gated.latenciesMs)).toBeLessThan(2 * allowedMs(hardware));
      expect(median(open.latenciesMs)).toBeGreaterThan(2 * median(gated.latenciesMs));
    },
  );

  test.each(seeds(0, 8))(
    "bursts take at most four times as long beside a flood as without (seed %i)",
    (seed) => {
      const [calm, flooded] = [0, 200].map((connections) => {
        const log = new ModelLog(hardwareOf(new SeededRandom(seed)));
        const member = new ModelMember(log, newGate());
        member.flood(connections, 5, costOf(20_000));
        member.burst(500);
        log.run(RUN_MS);
        return median(member.latenciesMs);
      });
      expect(flooded).toBeLessThan(4 * calm);
    },
  );

  test.each(seeds(0, 8))("a client alone gets the whole throughput (seed %i)", (seed) => {
    const [gated, open] = [newGate(), undefined].map((gate) => {
      const log = new ModelLog(hardwareOf(new SeededRandom(seed)));
      const member = new ModelMember(log, gate);
      member.flood(10, 50, costOf(100_000));
      log.run(RUN_MS);
      return member.greedyCost;
    });
    expect(gated).toBeGreaterThan(0.9 * open);
  });

  test.each([50, 100, 300])("at a distance of %i ms, bursts into an idle log never wait", (networkMs) => {
    const log = new ModelLog({ fsyncMs: 1, networkMs, costPerMs: 100_000 });
    const gate = newGate();
    const member = new ModelMember(log, gate);
    member.trickle(3000);
    log.run(1000);
    for (let i = 0; i < 2; i++) member.burst(1700);
    log.run(RUN_MS);
    expect(member.latenciesMs.length).toBeGreaterThan(400);
    expect(gate.delayed).toBe(0);
  });

  test.each([1000, 5000])("the window finds out that a distant link carries only %i kB/s", (costPerMs) => {
    const log = new ModelLog({ fsyncMs: 1, networkMs: 100, costPerMs });
    const member = new ModelMember(log, newGate());
    member.trickle(1000, { client: "application" });
    log.run(3000);
    member.flood(10, 40, costOf(100_000));
    log.run(60_000);
    expect(Math.max(...member.latenciesMs)).toBeLessThan(7000);
    expect(Math.max(...member.latenciesMs.slice(20))).toBeLessThan(1500);
  });

  test("the windows of members that are all flooded do not drive each other up", () => {
    const hardware = { fsyncMs: 2, networkMs: 1, costPerMs: 50_000 };
    const log = new ModelLog(hardware);
    const members = [0, 1, 2].map(() => new ModelMember(log, newGate()));
    for (const member of members) member.flood(10, 50, costOf(100_000));
    for (const member of members) member.trickle(100);
    log.run(4 * RUN_MS);
    members[0].latenciesMs = [];
    log.run(RUN_MS);
    expect(median(members[0].latenciesMs)).toBeLessThan(allowedMs(hardware, 3));
    const shares = members.map(({ greedyCost }) => greedyCost);
    expect(Math.min(...shares)).toBeGreaterThan(0.5 * Math.max(...shares));
  });

  test("a window that has outgrown the demand shrinks again", () => {
    const fast = { fsyncMs: 1, networkMs: 1, costPerMs: 100_000 };
    const log = new ModelLog({ ...fast, networkMs: 80 });
    const member = new ModelMember(log, newGate());
    member.flood(10, 10, costOf(100_000));
    member.trickle(100);
    log.run(RUN_MS);
    log.hardware = fast;
    log.run(RUN_MS);
    member.latenciesMs = [];
    log.run(RUN_MS);
    expect(median(member.latenciesMs)).toBeLessThan(allowedMs(fast));
  });

  test("the window follows the network when it becomes slower, and again when it recovers", () => {
    const fast = { fsyncMs: 1, networkMs: 1, costPerMs: 100_000 };
    const log = new ModelLog(fast);
    const member = new ModelMember(log, newGate());
    member.flood(10, 50, costOf(100_000));
    member.trickle(100);
    for (const hardware of [fast, { ...fast, networkMs: 80 }, fast]) {
      log.hardware = hardware;
      log.run(3 * PROBE_INTERVAL_MS);
      member.greedyCost = 0;
      member.latenciesMs = [];
      log.run(RUN_MS);
      expect(member.greedyCost / RUN_MS).toBeGreaterThan(SHARED_THROUGHPUT * hardware.costPerMs);
      expect(median(member.latenciesMs)).toBeLessThan(allowedMs(hardware));
    }
  });
});

describe("with a full window", () => {
  const account = { client: "heavy" };

  function blocked(inFlight = 2 * WINDOW_MIN) {
    const gate = newGate();
    gate.tryEnter(account, inFlight);
    const events: string[] = [];
    const work = (name: string, cost = WINDOW_MIN): Work => ({
      account,
      cost,
      bytes: 0,
      call: { cancelled: name === "abandoned" },
      start: () => void events.push(`start ${name}`),
      drop: () => void events.push(`drop ${name}`),
    });
    return { gate, events, work };
  }

  test("abandoned work is dropped and takes no space", () => {
    const { gate, events, work } = blocked();
    for (const name of ["abandoned", "a", "b"]) gate.enqueue(work(name));
    gate.leave(2 * WINDOW_MIN);
    expect([events, gate.inFlight, gate.backlog.length]).toEqual([
      ["drop abandoned", "start a"],
      WINDOW_MIN,
      1,
    ]);
  });

  test("a light client enters beside a transaction that exceeds the window by far, and a second one waits", () => {
    const { gate } = blocked(WINDOW_MAX);
    expect(gate.tryEnter({ client: "light" }, costOf(10))).toBe(true);
    expect(gate.tryEnter({ client: "heavy" }, WINDOW_MAX)).toBe(false);
    expect(gate.tryEnter({ client: "other" }, WINDOW_MAX)).toBe(false);
  });

  test.each([
    ["a long transaction is followed by a rest", WINDOW_MAX / 4, 10, false, 20],
    ["the rest after a very long transaction is limited", WINDOW_MAX / 4, 5000, false, 200],
    ["a small request that met a pause is followed by no rest", 2 * WINDOW_MIN, 10, false, 0],
    ["a client alone never rests", WINDOW_MAX / 4, 10, true, 0],
  ])("%s", (_title, cost, workedMs, isAlone, restMs) => {
    const { gate, events, work } = blocked(cost);
    const clock = new ManualClock();
    clock.setNext = (callback) => callback();
    if (!isAlone) Pacer.of(clock).onShortCall({ client: "light" }, clock.now());
    gate.enqueue(work("next", cost));
    gate.pace(work("", cost), workedMs, clock);
    gate.succeed(cost, 0, workedMs);
    let waitedMs = 0;
    for (; events.length === 0 && waitedMs < 1000; waitedMs++) {
      if (waitedMs === 1) expect(gate.tryEnter({ client: "light" }, costOf(10))).toBe(true);
      clock.advance(1);
    }
    expect(waitedMs).toBe(restMs);
  });

  test("the bursts of a lone client pass as a whole, however small the window is", () => {
    const gate = newGate();
    for (let nowMs = 0; nowMs < 500; nowMs += 100) {
      const count = nowMs === 0 ? 1 : 20;
      for (let i = 0; i < count; i++) expect(gate.tryEnter(account, costOf(20_000))).toBe(true);
      gate.leave(gate.inFlight);
      gate.tick(nowMs);
    }
  });

  test("the queued writes of another client enter during a rest", () => {
    const { gate, events, work } = blocked(WINDOW_MAX);
    const clock = new ManualClock();
    const other = { client: "other" };
    Pacer.of(clock).onShortCall(other, clock.now());
    gate.enqueue(work("heavy", WINDOW_MAX));
    gate.enqueue({ ...work("other", costOf(10)), account: other });
    gate.pace(work("", WINDOW_MAX), 10, clock);
    gate.succeed(WINDOW_MAX, 0, 10);
    expect(events).toEqual(["start other"]);
  });

  test("the backlog enters when it has not moved for the stall time", () => {
    const { gate, events, work } = blocked(ALONE_WINDOW_MIN);
    gate.tick(5000);
    for (const name of ["a", "b"]) gate.enqueue(work(name));
    gate.tick(5999);
    expect(events).toEqual([]);
    gate.tick(6000);
    expect(events).toEqual(["start a", "start b"]);
  });

  test("a short stall admits a little of a long backlog, and a long stall all of it", () => {
    const { gate, work } = blocked(ALONE_WINDOW_MIN);
    gate.tick(5000);
    for (let i = 0; i < 40; i++) gate.enqueue(work("", STALL_RELEASE));
    for (let nowMs = 5100; nowMs < 12_000; nowMs += 100) gate.tick(nowMs);
    expect(gate.backlog.length).toBe(34);
    gate.tick(12_000);
    expect(gate.backlog.length).toBe(0);
  });

  test("the backlog enters at once when the gate is opened, and later work waits again", () => {
    const { gate, events, work } = blocked(ALONE_WINDOW_MIN);
    gate.enqueue(work("a"));
    gate.open();
    gate.enqueue(work("b"));
    gate.tick(3);
    expect(events).toEqual(["start a"]);
  });

  test("an opened gate does not let several of the largest transactions enter together", () => {
    const { gate, events, work } = blocked();
    for (const name of ["a", "b"]) gate.enqueue(work(name, WINDOW_MAX));
    gate.open();
    expect(events).toEqual(["start a"]);
  });

  test("a long backlog that fails as soon as it starts leaves in batches, and does not overflow the stack", () => {
    const { gate, work } = blocked();
    const failing = { ...work("", 1000), start: () => gate.leave(1000) };
    for (let i = 0; i < 100_000; i++) gate.enqueue(failing);
    gate.leave(2 * WINDOW_MIN);
    expect(gate.backlog.length).toBe(100_000 - Math.ceil(WINDOW_MAX / 1000));
    gate.tick(1);
    expect([gate.backlog.length, gate.inFlight]).toEqual([0, 0]);
  });
});

test.each([5000, 10_000])(
  "a light client recovers from one stall of a disk that writes %i bytes per ms",
  (costPerMs) => {
    const hardware = { fsyncMs: 5, networkMs: 1, costPerMs };
    const log = new ModelLog(hardware);
    const member = new ModelMember(log, newGate());
    member.trickle(100, { client: "application" });
    member.flood(40, 50, costOf(30_000));
    log.run(20_000);
    log.hardware = { ...hardware, fsyncMs: 1500 };
    log.run(1000);
    log.hardware = hardware;
    log.run(3000);
    member.latenciesMs = [];
    log.run(20_000);
    expect(member.latenciesMs.length).toBeGreaterThan(190);
    expect(Math.max(...member.latenciesMs)).toBeLessThan(1000);
  },
);

test.each([1000, 2000, 5000])("a flood that was alone soon leaves room on a link of %i kB/s", (costPerMs) => {
  const log = new ModelLog({ fsyncMs: 1, networkMs: 1, costPerMs });
  const member = new ModelMember(log, newGate());
  member.flood(10, 40, costOf(100_000));
  log.run(3000);
  member.trickle(1000, { client: "application" });
  log.run(60_000);
  expect(member.latenciesMs.length).toBeGreaterThan(55);
  expect(Math.max(...member.latenciesMs)).toBeLessThan(5000);
  expect(Math.max(...member.latenciesMs.slice(10))).toBeLessThan(1000);
});
