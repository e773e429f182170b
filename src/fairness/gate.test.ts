// Tests the gate in front of a model of a log with group commit, whose disk and network are drawn from a
// seed.

import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import { Flow, Party, type Work } from "./fair-queue.js";
import { Gate } from "./gate.js";
import { costOf, PROBE_INTERVAL_MS, WAITING_COST_MAX, WINDOW_MIN } from "./limits.js";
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
    for (const endMs = this.nowMs + forMs; this.events[0].atMs < endMs; ) {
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
  private readonly party = new Party();

  constructor(
    private readonly log: ModelLog,
    private readonly gate: Gate | undefined,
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
      const flow = new Flow(this.party);
      const again = (): void => {
        this.greedyCost += cost;
        this.submit(flow, cost, again);
      };
      for (let stream = 0; stream < streams; stream++) this.submit(flow, cost, again);
    }
  }

  trickle(everyMs: number, flow = new Flow(this.party)): void {
    const beganMs = this.log.nowMs;
    this.submit(flow, costOf(10), () => this.latenciesMs.push(this.log.nowMs - beganMs));
    this.log.after(everyMs, () => this.trickle(everyMs, flow));
  }

  private submit(flow: Flow, cost: number, done: () => void): void {
    const { gate, log } = this;
    const start = (): void => {
      const enteredMs = log.nowMs;
      log.append(cost, () => {
        gate?.leave(cost, enteredMs, log.nowMs);
        done();
      });
    };
    if (gate === undefined || gate.tryEnter(flow, cost)) start();
    else gate.enqueue(flow, { cost, isAbandoned: false, start, drop() {} }, log.nowMs);
  }
}

function newGate(): Gate {
  return new Gate(new AdaptiveWindow(0), 1000);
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
const SHARED_THROUGHPUT = 0.6;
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
  function blocked(): {
    gate: Gate;
    flow: Flow;
    events: string[];
    work: (name: string, cost?: number) => Work;
  } {
    const gate = newGate();
    const flow = new Flow(new Party());
    gate.tryEnter(flow, 2 * WINDOW_MIN);
    const events: string[] = [];
    const work = (name: string, cost = WINDOW_MIN): Work => ({
      cost,
      isAbandoned: name === "abandoned",
      start: () => void events.push(`start ${name}`),
      drop: () => void events.push(`drop ${name}`),
    });
    return { gate, flow, events, work };
  }

  test("abandoned work is dropped and takes no space", () => {
    const { gate, flow, events, work } = blocked();
    for (const name of ["abandoned", "a", "b"]) gate.enqueue(flow, work(name), 0);
    gate.abort(2 * WINDOW_MIN, 1);
    expect([events, gate.inFlight, gate.waiting]).toEqual([["drop abandoned", "start a"], WINDOW_MIN, 1]);
  });

  test("the backlog enters when it has not moved for the stall time", () => {
    const { gate, flow, events, work } = blocked();
    for (const name of ["a", "b"]) gate.enqueue(flow, work(name), 5000);
    gate.tick(5999);
    expect(events).toEqual([]);
    gate.tick(6000);
    expect(events).toEqual(["start a", "start b"]);
  });

  test("the backlog enters at once when the gate is opened, and later work waits again", () => {
    const { gate, flow, events, work } = blocked();
    gate.enqueue(flow, work("a"), 0);
    gate.open(1);
    gate.enqueue(flow, work("b"), 2);
    gate.tick(3);
    expect(events).toEqual(["start a"]);
  });

  test("a long backlog that fails as soon as it starts does not overflow the stack", () => {
    const { gate, flow, work } = blocked();
    const failing = { ...work("", 1000), start: () => gate.abort(1000, 1) };
    for (let i = 0; i < 100_000; i++) gate.enqueue(flow, failing, 0);
    gate.abort(2 * WINDOW_MIN, 1);
    expect([gate.waiting, gate.inFlight]).toEqual([0, 0]);
  });

  test("a full backlog rejects only the clients that filled it", () => {
    const { gate, flow, work } = blocked();
    expect(gate.enqueue(flow, work("a", WAITING_COST_MAX), 0)).toBe(true);
    expect(gate.enqueue(flow, work("b"), 0)).toBe(false);
    expect(gate.enqueue(new Flow(flow.party), work("c"), 0)).toBe(true);
  });
});
