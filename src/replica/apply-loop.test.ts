// Tests how committed entries reach the state machine: in batches, in slices, and as membership changes.

import { describe, expect, test } from "vitest";
import { Panic, type Steps } from "#base";
import type { Bounds } from "#config";
import {
  ConfChange,
  ConfChangeSingle,
  ConfChangeType,
  ConfChangeV2,
  ConfState,
  Entry,
  type EntryOutcome,
  EntryType,
  ErrStopped,
  ErrTimeout,
  Operation,
  type WriteResult,
} from "#proto";
import { confChangeEntry, toV2 } from "#raft";
import { ManualClock, recordingLogger } from "#testing";
import { type AppliedLog, ApplyLoop } from "./apply-loop.js";
import type { StateMachine } from "./ports.js";
import { ReplicaStatistics } from "./statistics.js";
import { environmentOf, requestOf } from "./testkit.js";
import { OutcomeCallbacks } from "./waiters.js";

const NEVER = Number.POSITIVE_INFINITY;

interface Settings {
  readonly bounds?: Bounds;
  readonly warningApplyDurationMs?: number;
  readonly wantsBodies?: boolean;
}

/** An apply loop at index 0, which records what it does to its log and to the waiting clients. */
class Applier {
  readonly clock = new ManualClock();
  readonly statistics = new ReplicaStatistics(this.clock);
  readonly events: string[] = [];
  readonly committer = {
    appliedIndex: 0,
    appliedTerm: 0,
    isOverfull: false,
    commitSoon: () => this.events.push("commits soon"),
  };
  readonly logged: unknown[][];
  readonly loop: ApplyLoop;
  /** Whether each outcome had a body, as the observer saw it. */
  readonly bodies: boolean[] = [];
  hasWaiter = true;
  /** What the state machine does with a request. */
  execute = (_outcome: EntryOutcome): Steps<WriteResult> | undefined => undefined;

  constructor({ bounds, warningApplyDurationMs = 100, wantsBodies = false }: Settings = {}) {
    const note = (event: string): void => void this.events.push(event);
    const waiter = new OutcomeCallbacks(
      ({ revision }) => note(`responds with revision ${revision}`),
      (error) => note(`fails with ${error.name}`),
    );
    const removeWaiter = () => (this.hasWaiter ? waiter : undefined);
    const log: AppliedLog = {
      node: { applyConfChange: (change) => new ConfState(toV2(change).changes.map(({ nodeId }) => nodeId)) },
      proposals: {
        onTermBegun: (term) => note(`begins term ${term}`),
        removeWaiter,
        removeConfChangeWaiter: removeWaiter,
      },
      committer: this.committer,
      origin: {
        backend: {
          withholdAfter: (revision) => note(`withholds after revision ${revision}`),
          releaseWithheld: () => note("releases"),
        },
      },
      statistics: this.statistics,
      setConfState: ({ voters }) => note(`Raft changes member ${voters}`),
    };
    const state: Pick<StateMachine, "applyChange" | "begin" | "revision"> = {
      revision: 7,
      begin: (_request, _entry, _nowMs, outcome) => this.execute(outcome),
      applyChange: (effective) => ({ effective, error: undefined }),
    };
    const { logger, lines } = recordingLogger();
    this.logged = lines;
    this.loop = new ApplyLoop(state as StateMachine, log, {
      ...environmentOf(this.clock, { warningApplyDurationMs }, { bounds, logger }),
      applyObserver: {
        wantsBodies,
        onApplied: (_, { wantsBody }) => this.bodies.push(wantsBody),
        onSnapshotInstalled: () => {},
      },
    });
  }

  /** Applies the requests from the applied index up to `last`. */
  applyUpTo(last: number, untilMs = NEVER): boolean {
    const first = this.committer.appliedIndex + 1;
    return this.loop.apply(
      Array.from({ length: last - first + 1 }, (_, i) => requestAt(first + i)),
      untilMs,
    );
  }

  /** Makes each request take this long, in one piece. */
  takes(ms: number): this {
    this.execute = () => void this.clock.advance(ms);
    return this;
  }

  /** Makes each request take these steps of 5 ms. */
  takesSteps(count: number): this {
    const { clock, events } = this;
    this.execute = function* () {
      try {
        for (let step = 0; step < count; step++) yield clock.advance(5);
        return { error: undefined, revision: 8 };
      } finally {
        events.push("steps end");
      }
    };
    return this;
  }
}

const requestAt = (index: number): Entry => new Entry(2, index, EntryType.Normal, requestOf("x"));

describe("a batch", () => {
  test.each([
    ["begins with an applied entry", 0, 2],
    ["has a gap", 1, 3],
  ])("that %s stops the member", (_, firstIndex, lastIndex) => {
    const apply = () => new Applier().loop.apply([requestAt(firstIndex), requestAt(lastIndex)], NEVER);
    const fields = { appliedIndex: 0, firstIndex, lastIndex, count: 2 };
    expect(apply).toThrow(Panic);
    expect(apply).toThrow(
      expect.objectContaining({ message: "committed entries do not follow what is applied", fields }),
    );
  });

  test("ends when its time is up, and after one entry if the database is overfull", () => {
    const applier = new Applier().takes(5);
    applier.applyUpTo(9, applier.clock.now() + 15);
    expect(applier.committer).toMatchObject({ appliedIndex: 3, appliedTerm: 2 });
    applier.committer.isOverfull = true;
    applier.applyUpTo(9);
    expect(applier.committer.appliedIndex).toBe(4);
  });

  test("reports whether it has begun a term or changed more than keys", () => {
    const applier = new Applier();
    const results = [applier.loop.apply([new Entry(2, 1)], NEVER), applier.applyUpTo(2)];
    applier.execute = (outcome) => {
      outcome.changesMore = true;
      return undefined;
    };
    expect([...results, applier.applyUpTo(3)]).toEqual([true, false, true]);
  });

  test.each([
    [19, 100, "", undefined],
    [20, 100, "apply 20ms", undefined],
    [100, 100, "apply 100ms", undefined],
    [101, 100, "apply 101ms", "101.000ms"],
    [11, 10, "", "11.000ms"],
  ])(
    "of %i ms with a warning threshold of %i ms is noted as '%s'",
    (ms, warningApplyDurationMs, delay, took) => {
      const applier = new Applier({ warningApplyDurationMs }).takes(ms);
      applier.applyUpTo(1);
      const warnings =
        took === undefined ? [] : [["warn", "apply request took too long", { took, entries: 1 }]];
      const { delays, slowApplies } = applier.statistics;
      expect([delays.during(0), slowApplies, applier.logged]).toEqual([delay, warnings.length, warnings]);
    },
  );
});

describe("a request", () => {
  test.each([
    ["a response body if a client waits for it", true, false, true],
    ["a response body if the observer wants it", false, true, true],
    ["no response body if nobody needs it", false, false, false],
  ])("gets %s", (_, hasWaiter, wantsBodies, hasBody) => {
    const applier = Object.assign(new Applier({ wantsBodies }), { hasWaiter });
    applier.applyUpTo(1);
    expect(applier.bodies).toEqual([hasBody]);
  });

  test("is measured in seconds, by operation and outcome", () => {
    const applier = new Applier().takes(250);
    applier.applyUpTo(2);
    applier.execute = (outcome) => void outcome.set({ error: ErrTimeout, revision: 0 });
    applier.applyUpTo(3);
    const [[field, { succeeded, failed }]] = applier.statistics.applies.all();
    expect([field, succeeded.count, succeeded.sum, failed.count]).toEqual([Operation.Put.field, 2, 0.5, 1]);
  });

  test.each([true, false])(
    "whose state machine throws passes the error on (a client waits: %s)",
    (hasWaiter) => {
      const applier = Object.assign(new Applier(), { hasWaiter });
      applier.execute = () => {
        throw new Error("broken");
      };
      expect(() => applier.applyUpTo(1)).toThrow("broken");
      expect(applier.events).toEqual(hasWaiter ? ["fails with Stopped"] : []);
    },
  );
});

describe("a long request", () => {
  test("counts as not applied until its last slice of 10 ms, and is one delay", () => {
    const applier = new Applier().takesSteps(5);
    const { committer, events, loop } = applier;
    for (let slice = 0; slice < 2; slice++)
      expect([applier.applyUpTo(2), loop.isMidEntry, committer.appliedIndex]).toEqual([false, true, 0]);
    loop.betweenEntries(() => events.push("between entries"));
    applier.applyUpTo(1);
    expect([loop.isMidEntry, committer.appliedIndex, applier.statistics.delays.during(0)]).toEqual([
      false,
      1,
      "apply 25ms",
    ]);
    expect(events).toEqual([
      "withholds after revision 7",
      "steps end",
      "releases",
      "responds with revision 8",
      "between entries",
    ]);
  });

  test("withholds nothing if it fits into one slice", () => {
    const applier = new Applier({ bounds: { sliceMs: 26 } }).takesSteps(5);
    applier.applyUpTo(1);
    applier.loop.betweenEntries(() => applier.events.push("between entries"));
    expect(applier.events).toEqual(["steps end", "responds with revision 8", "between entries"]);
  });

  function midEntry(): Applier {
    const applier = new Applier({ bounds: {} }).takesSteps(5);
    applier.applyUpTo(1);
    applier.events.length = 0;
    applier.loop.betweenEntries(() => applier.events.push("between entries"));
    return applier;
  }

  test("releases each of those who wait for it once, when the member stops", () => {
    const { events, loop } = midEntry();
    for (let i = 0; i < 2; i++) loop.failUnfinished(ErrStopped);
    expect(events).toEqual(["fails with Stopped", "between entries"]);
  });

  test("is dropped before a snapshot replaces the state, and its client gets a timeout", () => {
    const { events, loop } = midEntry();
    loop.replaceState(() => events.push("restores"));
    expect([events, loop.isMidEntry]).toEqual([
      ["steps end", "restores", "fails with Timeout", "between entries"],
      false,
    ]);
  });

  test("must be finished before the next entry", () => {
    const applier = midEntry();
    applier.committer.appliedIndex = 1;
    expect(() => applier.applyUpTo(2)).toThrow("an entry is applied in the middle of another");
  });
});

describe("a membership change", () => {
  const { AddNode, RemoveNode } = ConfChangeType;
  const RESPONDS = "responds with revision 0";

  test.each([
    ["that adds a member waits for the next commit", new ConfChange(1n, AddNode, 4n), [RESPONDS], [false]],
    [
      "that removes one is committed soon",
      new ConfChange(1n, RemoveNode, 4n),
      ["commits soon", RESPONDS],
      [false],
    ],
    [
      "in the second format concerns only Raft",
      new ConfChangeV2(0, [new ConfChangeSingle(RemoveNode, 4n)]),
      [],
      [],
    ],
  ])("%s", (_, change, events, bodies) => {
    const applier = new Applier();
    expect(applier.loop.apply([Object.assign(confChangeEntry(change), { index: 1 })], NEVER)).toBe(true);
    expect([applier.events, applier.bodies]).toEqual([["Raft changes member 4", ...events], bodies]);
  });
});
