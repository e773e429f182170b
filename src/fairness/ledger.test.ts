// Runs the ledger and the seating from seeds, and compares them with a recount.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds } from "#testing";
import { Ledger, Share } from "./ledger.js";
import { PENDING_MAX } from "./limits.js";
import { type SeatedConnection, Seating } from "./seating.js";

test.each(seeds(1, 20))("leaked connections leave descriptors for others (seed %i)", (seed) => {
  const random = new SeededRandom(seed);
  const ledger = new Ledger({ size: 0 });
  ledger.connectionsMax = 874;
  const seating = new Seating(ledger);
  const [shared, anonymous, silent, leaker, light] = ["a", "b", "c", "d", "e"].map(
    (name) => new Share(name, {}),
  );
  const capped = new Share("capped", { connections: 5 });
  const leaks = [[shared, leaker], [shared, capped], [anonymous, anonymous], [silent]];
  const open = new Set<SeatedConnection>();
  const close = (connection: SeatedConnection): void => {
    open.delete(connection);
    seating.leave(connection);
  };
  const faults = new Set<string>();
  for (let step = 0; step < 3000; step++) {
    const [address, user] = step % 200 === 0 ? [shared, light] : leaks[random.below(4)];
    let isSeated = false;
    const dismiss = (): void => {
      close(connection);
      if (isSeated) faults.add("closed an admitted connection");
    };
    const connection: SeatedConnection = { silentMs: 0, probe: () => {}, dismiss };
    if (seating.accept(connection, address) === undefined) open.add(connection);
    isSeated = open.has(connection) && user !== undefined && seating.claim(connection, user) === undefined;
    if (user === light && !isSeated) faults.add("rejected a light client");
    if (open.size > 0 && random.below(10) === 0) close([...open][random.below(open.size)]);
    if (open.size !== ledger.connections) faults.add("miscounted");
    if (open.size >= ledger.connectionsMax || capped.connections > 5) faults.add("exceeded a limit");
  }
  expect([...faults]).toEqual([]);
  expect(open.size).toBeGreaterThan(0.7 * ledger.connectionsMax);
  for (const connection of open) close(connection);
  expect([ledger.connections, ledger.total.connections]).toEqual([0, 0]);
});

test("connections without a call are rejected only when memory is nearly exhausted", () => {
  const accepted = [false, true].map((isCritical) => {
    const ledger = new Ledger({ size: 0 });
    ledger.shortage = { bytesMax: 1, isCritical };
    const seating = new Seating(ledger);
    for (let i = 0; i < 100; i++)
      seating.accept({ silentMs: 0, probe: () => {}, dismiss: () => {} }, new Share("a", {}));
    return ledger.connections;
  });
  expect(accepted).toEqual([100, PENDING_MAX]);
});
