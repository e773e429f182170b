import { describe, expect, test } from "vitest";
import { SeededRandom } from "#base";
import { ErrCanceled, ErrStopped, type RpcError } from "#proto";
import { ManualClock } from "#testing";
import { LinearizableReads, ReadCallbacks, ReadWaiter } from "./reads.js";

class Probe extends ReadWaiter {
  outcome = "waiting";
  isCancelled = false;
  override get isAbandoned(): boolean {
    return this.isCancelled;
  }
  onReady(): void {
    this.outcome = "ready";
  }
  onFailed(error: RpcError): void {
    this.outcome = error.name;
  }
}

function reads(): { reads: LinearizableReads; probe: (now: number) => Probe } {
  const all = new LinearizableReads(new ManualClock(), 7000, new SeededRandom(1));
  return {
    reads: all,
    probe: (now) => {
      const probe = new Probe();
      all.add(probe, now);
      return probe;
    },
  };
}

describe("LinearizableReads", () => {
  test("serves a read once the confirmed index is applied", () => {
    const { reads: all, probe } = reads();
    const read = probe(0);
    const attempt = all.nextAttempt(0);
    all.onConfirmed(attempt, 10, 9);
    expect(read.outcome).toBe("waiting");
    all.onApplied(10);
    expect(read.outcome).toBe("ready");
  });

  test.each([false, true])(
    "drops abandoned reads, but still counts the stall (confirmed: %s)",
    (isConfirmed) => {
      const { reads: all, probe } = reads();
      const early = [probe(0), probe(0), probe(0)];
      const attempt = all.nextAttempt(0);
      if (isConfirmed) all.onConfirmed(attempt, 10, 9);
      const probes = [...early, probe(1)];
      for (const i of [0, 1, 3]) probes[i].isCancelled = true;
      all.expire(100);
      expect(probes.map(({ outcome }) => outcome)).toEqual([
        "waiting",
        ErrCanceled.name,
        "waiting",
        ErrCanceled.name,
      ]);
      expect([all.waiting, all.slowReads]).toEqual([2, 0]);
      probes[2].isCancelled = true;
      all.expire(200);
      all.expire(7000);
      expect([all.waiting, all.slowReads]).toEqual([0, 1]);
    },
  );

  test("shares one attempt among all reads, and never serves a read that came after the attempt began", () => {
    const { reads: all, probe } = reads();
    const first = probe(0);
    const second = probe(0);
    const attempt = all.nextAttempt(0);
    const late = probe(1);
    expect(all.nextAttempt(1)).toBe(attempt + 1);
    all.onConfirmed(attempt, 5, 5);
    expect([first.outcome, second.outcome, late.outcome]).toEqual(["ready", "ready", "waiting"]);
  });

  test("retries under a new ID, whose response does not count for a later read", () => {
    const { reads: all, probe } = reads();
    const read = probe(0);
    const first = all.nextAttempt(0);
    expect([all.nextAttempt(499), all.nextAttempt(500)]).toEqual([0, first + 1]);
    const late = probe(501);
    all.nextAttempt(501);
    all.onConfirmed(first + 1, 5, 5);
    expect([read.outcome, late.outcome]).toEqual(["ready", "waiting"]);
  });

  test("lets a steady stream of reads share rounds, and a later response make up for lost ones", () => {
    const { reads: all, probe } = reads();
    const attempts = Array.from({ length: 1000 }, () => {
      probe(0);
      return all.nextAttempt(0);
    });
    expect(attempts.slice(0, 8)).not.toContain(0);
    expect(new Set(attempts).size).toBeLessThan(50);
    const last = Math.max(...attempts);
    all.onConfirmed(last, 5, 5);
    expect(all.waiting).toBe(999 - attempts.indexOf(last));
  });

  test("ignores a response that was meant for another run or member, even if their clocks agree", () => {
    const [other, own] = [1, 2].map(
      (seed) => new LinearizableReads(new ManualClock(), 7000, new SeededRandom(seed)),
    );
    const read = new Probe();
    other.add(new Probe(), 0);
    own.add(read, 0);
    const attempt = own.nextAttempt(0);
    own.onConfirmed(other.nextAttempt(0), 5, 5);
    expect(read.outcome).toBe("waiting");
    own.onConfirmed(attempt, 6, 6);
    expect(read.outcome).toBe("ready");
  });

  test("in a partition fails the reads that require a leader, at every stage, and keeps the others", () => {
    const { reads: all, probe } = reads();
    const pair = (): Probe[] => [Object.assign(probe(0), { requiresLeader: true }), probe(0)];
    const confirmed = pair();
    all.onConfirmed(all.nextAttempt(0), 10, 9);
    const asked = pair();
    const attempt = all.nextAttempt(0);
    const queued = pair();
    all.onCutOff();
    expect(all.waiting).toBe(3);
    all.onApplied(10);
    all.onConfirmed(attempt, 10, 10);
    all.onConfirmed(all.nextAttempt(0), 10, 10);
    for (const stage of [confirmed, asked, queued])
      expect(stage.map(({ outcome }) => outcome)).toEqual(["NoLeader", "ready"]);
  });

  test("retries with the next leader if the previous one did not respond", () => {
    const { reads: all, probe } = reads();
    const asked = probe(0);
    const attempt = all.nextAttempt(0);
    const queued = probe(1);
    all.onLeaderChanged(10);
    all.onConfirmed(attempt, 1, 1);
    expect([asked.outcome, queued.outcome]).toEqual(["waiting", "waiting"]);
    all.onConfirmed(all.nextAttempt(2), 2, 2);
    expect([asked.outcome, queued.outcome]).toEqual(["ready", "ready"]);
    expect([all.slowReads, all.failedReads]).toEqual([0, 1]);
  });

  test("asks the next leader again if the index is not committed", () => {
    const { reads: all, probe } = reads();
    const both = [10, 20].map((index) => {
      const read = probe(0);
      all.onConfirmed(all.nextAttempt(0), index, 9);
      return read;
    });
    all.onLeaderChanged(10);
    all.onApplied(11);
    expect(both.map(({ outcome }) => outcome)).toEqual(["ready", "waiting"]);
    all.onConfirmed(all.nextAttempt(0), 11, 11);
    expect([both[1].outcome, all.waiting]).toEqual(["ready", 0]);
  });

  test("takes a lower index from a second response, but not for later reads", () => {
    const { reads: all, probe } = reads();
    const early = probe(0);
    const attempt = all.nextAttempt(0);
    const late = probe(0);
    all.onConfirmed(all.nextAttempt(0), 10, 9);
    all.onConfirmed(attempt, 9, 9);
    expect([early.outcome, late.outcome]).toEqual(["ready", "waiting"]);
  });

  test("fails reads that wait too long", () => {
    const { reads: all, probe } = reads();
    const read = probe(0);
    all.expire(6999);
    expect(read.outcome).toBe("waiting");
    all.expire(7000);
    expect(read.outcome).toBe("Timeout");
  });

  test("fails reads that were confirmed and then wait too long for entries to be applied", () => {
    const { reads: all, probe } = reads();
    const first = probe(0);
    all.onConfirmed(all.nextAttempt(0), 10, 9);
    const second = probe(1000);
    all.onConfirmed(all.nextAttempt(1000), 20, 9);
    expect(all.waiting).toBe(2);
    all.expire(7000);
    expect([first.outcome, second.outcome, all.waiting]).toEqual(["Timeout", "waiting", 1]);
    all.onApplied(20);
    expect([first.outcome, second.outcome, all.waiting]).toEqual(["Timeout", "ready", 0]);
    expect([all.slowReads, all.failedReads]).toEqual([1, 0]);
  });

  test("remembers when the leader was last confirmed, until the leader changes", () => {
    const { reads: all, probe } = reads();
    expect(all.wasConfirmedWithin(500, 0)).toBe(false);
    probe(100);
    const attempt = all.nextAttempt(100);
    all.onConfirmed(attempt, 10, 9);
    expect([all.wasConfirmedWithin(500, 600), all.wasConfirmedWithin(500, 601)]).toEqual([true, false]);
    all.onLeaderChanged(10);
    expect(all.wasConfirmedWithin(500, 600)).toBe(false);
  });

  test("does not make a pure leader confirmation wait for entries to be applied", () => {
    const { reads: all } = reads();
    class Confirmation extends Probe {
      override readonly wantsApplied = false;
    }
    const confirmation = new Confirmation();
    all.add(confirmation, 0);
    all.onConfirmed(all.nextAttempt(0), 10, 9);
    expect([confirmation.outcome, all.waiting]).toEqual(["ready", 0]);
  });

  test("keeps a read that is retried from the callback of its timeout", () => {
    const { reads: all, probe } = reads();
    let retry: Probe | undefined;
    probe(0).onFailed = () => {
      retry = probe(7000);
    };
    all.expire(7000);
    all.onConfirmed(all.nextAttempt(7000), 10, 10);
    expect(retry?.outcome).toBe("ready");
  });

  test("sends a further request as soon as its reads are an eighth of those in flight", () => {
    const needsAttempt = [8, 9].map((inFlight) => {
      const { reads: all, probe } = reads();
      for (let i = 0; i < inFlight; i++) probe(0);
      all.nextAttempt(0);
      probe(0);
      return all.needsAttempt;
    });
    expect(needsAttempt).toEqual([true, false]);
  });

  test("waits for a response only while a request is in flight, and ignores one with a later ID", () => {
    const { reads: all, probe } = reads();
    probe(0);
    expect(all.waitingForAnswer).toBe(false);
    const attempt = all.nextAttempt(0);
    all.onConfirmed(attempt + 1, 5, 5);
    expect(all.waitingForAnswer).toBe(true);
    all.onConfirmed(attempt, 5, 5);
    expect(all.waitingForAnswer).toBe(false);
  });

  test("serves a read only under the next leader once it has been queued again, and counts no failure", () => {
    const { reads: all, probe } = reads();
    const [kept, repeated] = [10, 20].map((index) => {
      const read = probe(0);
      all.onConfirmed(all.nextAttempt(0), index, 9);
      return read;
    });
    all.onLeaderChanged(10);
    all.expire(1);
    all.onApplied(20);
    expect([kept.outcome, repeated.outcome, all.failedReads]).toEqual(["ready", "waiting", 0]);
    all.onConfirmed(all.nextAttempt(1), 20, 20);
    expect([repeated.outcome, all.failedReads]).toEqual(["ready", 0]);
  });

  test("counts a stall if a read times out in the same tick in which another one is abandoned", () => {
    const { reads: all, probe } = reads();
    probe(0);
    probe(1).isCancelled = true;
    all.expire(7000);
    expect(all.slowReads).toBe(1);
  });

  test.each([false, true])(
    "keeps the oldest abandoned read after earlier ones expired (confirmed: %s)",
    (isConfirmed) => {
      const { reads: all, probe } = reads();
      const [, second] = [0, 1000].map((now) => {
        const read = probe(now);
        const attempt = all.nextAttempt(now);
        if (isConfirmed) all.onConfirmed(attempt, 10, 9);
        return read;
      });
      all.expire(7000);
      second.isCancelled = true;
      all.expire(7100);
      expect(second.outcome).toBe("waiting");
    },
  );

  test("keeps a read of the server itself, also in a partition, until all reads are failed", () => {
    const { reads: all } = reads();
    const errors: RpcError[] = [];
    all.add(
      new ReadCallbacks(
        () => {},
        (error) => errors.push(error),
      ),
      0,
    );
    all.expire(1);
    all.onCutOff();
    all.failAll(ErrStopped);
    expect([errors, all.waiting]).toEqual([[ErrStopped], 0]);
  });
});
