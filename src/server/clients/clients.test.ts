// Tests which memory is attributed to a connection that several users share, as a proxy's is.

import { expect, test } from "vitest";
import { Identity } from "#auth";
import { EMPTY_BYTES } from "#base";
import { OWN_ACCOUNT } from "#fairness";
import { type ConnectionSlot, Metadata } from "#rpc";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import type { Caller } from "../api/call.js";
import { Clients } from "./clients.js";
import { Holdings } from "./holdings.js";

const WATCH = { name: "Watch", kind: "bidi", isUrgent: false, subject: "none" } as const;

test("a connection counts the leaks of all its users, whichever of them has made the last call", () => {
  const clock = new ManualClock();
  const holdings = new Holdings({ size: 0 }, environmentOf(clock));
  const identify = ({ metadata }: Caller): Identity => new Identity(metadata?.get("token") ?? "", 1);
  const clients = new Clients({ epoch: 1, identify }, holdings, clock);
  const connect = (): ConnectionSlot => ({ attachment: undefined, account: OWN_ACCOUNT });
  const watch = (connectionSlot: ConnectionSlot, user: string, bytes: number): void => {
    const metadata = new Metadata([{ name: "token", value: user } as Metadata["fields"][number]]);
    const { share } = clients.attribute({ connectionSlot, metadata }, WATCH, EMPTY_BYTES);
    if (holdings.rejection(share, "watchers") === undefined) holdings.ledger.add(share, "watchers", 1, bytes);
  };
  const [proxy, direct] = [connect(), connect()];
  watch(proxy, "leaker", 5000);
  watch(proxy, "second leaker", 2000);
  watch(proxy, "large but steady", 9000);

  holdings.ledger.shortage = { bytesMax: 1000, isCritical: true };
  for (const user of ["leaker", "second leaker", "small"]) watch(proxy, user, 10);
  watch(direct, "small", 10);
  expect([proxy, direct].map(({ account }) => clients.leakedBytes(account))).toEqual([7000, 0]);
});
