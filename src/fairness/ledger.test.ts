// Runs the ledger and the seating from seeds, and compares them with a recount.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import { Ledger, Share } from "./ledger.js";
import { GUEST_INTERVAL_MS, GUESTS_MAX, LIGHT_CLIENT_BYTES, SILENT_MS } from "./limits.js";
import { type SeatedConnection, Seating } from "./seating.js";

const MIB = 1024 * 1024;
const KINDS = ["connections", "watchers", "leases"] as const;

test.each(seeds(1, 20))(
  "a shortage stops the heaviest first, and leaves the light ones alone (seed %i)",
  (seed) => {
    const random = new SeededRandom(seed);
    const ledger = new Ledger({ size: 0 });
    const leaks = Array.from({ length: 1 + random.below(6) }, (_, i) => ({
      shares: Array.from({ length: 1 + random.below(5) }, () => new Share(`leak ${i}`, {})),
      kind: KINDS[random.below(3)],
      fromStep: i && random.below(3000),
    }));
    const bytesOf = (shares: Share[]): number => shares.reduce((sum, { bytes }) => sum + bytes, 0);
    const faults = new Set<string>();
    for (let step = 0; step < 6000; step++) {
      if (ledger.bytes > 100 * MIB) ledger.shortage = { bytesMax: 120 * MIB, sparedBytes: 50 * MIB };
      for (const { shares, kind } of leaks.filter(({ fromStep }) => step >= fromStep)) {
        const share = shares[random.below(shares.length)];
        const heavier = leaks.filter((other) => bytesOf(other.shares) > bytesOf(shares));
        if (ledger.scarcity(share, kind) === undefined)
          ledger.add(share, kind, kind === "connections" ? 1 : 100);
        else if (ledger.shortage === undefined) faults.add("rejected while memory was free");
        else if (heavier.some((other) => !ledger.isHeavy(other.shares[0])))
          faults.add("rejected out of order");
      }
      if (ledger.scarcity(new Share("light", {}), KINDS[step % 3])) faults.add("rejected a light client");
    }
    expect([...faults]).toEqual([]);
    expect(ledger.bytes).toBe(bytesOf(leaks.flatMap(({ shares }) => shares)));
    expect(ledger.bytes).toBeGreaterThan(100 * MIB);
    expect(ledger.bytes).toBeLessThan(120 * MIB + leaks.length * LIGHT_CLIENT_BYTES);
  },
);

test("a client is rejected only if holdings fill the memory, which leases of unknown clients can do", () => {
  const leases = { size: 0 };
  const ledger = new Ledger(leases);
  const share = new Share("a", {});
  ledger.add(share, "watchers", 10_000);
  ledger.shortage = { bytesMax: 0, sparedBytes: 50 * MIB };
  expect(ledger.scarcity(share, "leases")).toBeUndefined();
  leases.size = 500_000;
  expect(ledger.scarcity(share, "leases")).toBe("memory");
});

test.each(seeds(1, 20))(
  "leaked connections leave descriptors for others, and stay within a cap (seed %i)",
  (seed) => {
    const random = new SeededRandom(seed);
    const ledger = new Ledger({ size: 0 });
    ledger.connectionsMax = 874;
    const seating = new Seating(ledger, () => "");
    const [address, leaker] = [new Share("address", {}), new Share("leaker", {})];
    const [capped, light] = [new Share("capped", { connections: 5 }), new Share("light", {})];
    const open = new Set<SeatedConnection>();
    const faults = new Set<string>();
    for (let step = 0; step < 3000; step++) {
      // Some never make a call, like a leaked Go client that has reconnected.
      const user = step % 200 === 0 ? light : [leaker, leaker, capped, undefined][random.below(4)];
      let isSeated = false;
      const connection: SeatedConnection = {
        openStreams: random.below(2),
        silentMs: random.below(2 * SILENT_MS),
        probe: () => {},
        dismiss: () => {
          open.delete(connection);
          if (isSeated && (user === light || connection.openStreams > 0)) faults.add("closed the wrong one");
        },
      };
      open.add(connection);
      if (!seating.accept(connection, address, step * GUEST_INTERVAL_MS)) faults.add("turned away");
      isSeated = user !== undefined && seating.claim(connection, user) === undefined;
      if (user === light && !isSeated) faults.add("rejected a light client");
      const leaving = [...open][random.below(10 * open.size)];
      if (open.delete(leaving)) seating.leave(leaving);
      if (open.size !== ledger.total.connections) faults.add("miscounted");
      if (open.size >= ledger.connectionsMax || capped.connections > 5) faults.add("exceeded a limit");
    }
    expect([...faults]).toEqual([]);
    expect(open.size).toBeGreaterThan(0.7 * ledger.connectionsMax);
    for (const connection of open) seating.leave(connection);
    expect(ledger.bytes).toBe(0);
  },
);

test("connections that come back at once do not displace each other forever", () => {
  const seating = new Seating(new Ledger({ size: 0 }), () => "");
  const share = new Share("a", { connections: 1 });
  const accepted = Array.from({ length: 100 }, () =>
    seating.accept({ openStreams: 0, silentMs: 0, probe: () => {}, dismiss: () => {} }, share, 0),
  );
  expect(accepted.lastIndexOf(true)).toBe(1 + GUESTS_MAX);
});
