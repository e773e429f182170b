// Tests links and their channel from seeds. Both ends run in this thread.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { seeds, turns, until } from "#testing";
import { BUDGETS } from "../budgets.js";
import { Channel, newChannelMemory, type Receiver } from "./channel.js";
import { Kind, Link } from "./link.js";

const WINDOW_BYTES = BUDGETS.threadInputWindowBytes;
/** Its period is a prime, so a piece that is lost, repeated or misplaced shows. */
const PERIOD = 65_521;
const PATTERN = Buffer.from(
  Array.from({ length: 12 * PERIOD }, (_, at) => ((at % PERIOD) * 2654435761) >>> 24),
);

function channels(toNear: Receiver, toFar: Receiver): Channel[] {
  const [one, other] = newChannelMemory();
  return [new Channel([one, other], toNear), new Channel([other, one], toFar)];
}

/** An end that sends the pattern, and checks what it receives. */
class End {
  readonly link: Link;
  sent = 0;
  received = 0;
  held = 0;
  heldMax = 0;
  isIntact = true;
  isPaused = false;
  readonly events: string[] = [];

  constructor(
    channel: Channel,
    readonly id: number,
  ) {
    this.link = new Link(channel, id, WINDOW_BYTES, () => {});
  }

  next(length: number): Buffer {
    const start = (this.sent + this.id) % PERIOD;
    this.sent += length;
    return PATTERN.subarray(start, start + length);
  }

  receive(kind: Kind, payload: Buffer): void {
    if (kind === Kind.Credit) return this.link.onCredit();
    if (kind !== Kind.Data) return void this.events.push(`${Kind[kind]} at ${this.received}`);
    const start = (this.received + this.id) % PERIOD;
    this.isIntact &&=
      this.events.length === 0 && payload.equals(PATTERN.subarray(start, start + payload.length));
    this.received += payload.length;
    this.held += payload.length;
    this.heldMax = Math.max(this.heldMax, this.held);
    if (!this.isPaused) this.resume();
  }

  resume(): void {
    this.isPaused = false;
    this.link.confirm(this.held);
    this.held = 0;
  }
}

function connections(count: number): End[][] {
  const receiver =
    (side: number): Receiver =>
    (kind, id, bytes, start, end) =>
      pairs[id - FIRST_ID][side].receive(kind, bytes.subarray(start, end));
  const FIRST_ID = 2 ** 40;
  const both = channels(receiver(0), receiver(1));
  const pairs = Array.from({ length: count }, (_, at) => both.map((one) => new End(one, FIRST_ID + at)));
  return pairs;
}

test.each(seeds(1, 20))(
  "bytes and events arrive in order and within the window, from seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const pairs = connections(1 + random.below(24));
    const ends = pairs.flat();
    const closed = new Set<End>();
    const length = () => random.below([20, 5000, 600_000][random.below(3)]);
    for (let step = 0; step < 600; step++) {
      const end = ends[random.below(ends.length)];
      const choice = random.below(100);
      if (choice < 10) await turns(1);
      else if (choice < 20) end.isPaused = true;
      else if (choice < 30) end.resume();
      else if (closed.has(end)) continue;
      else if (choice < 31) {
        closed.add(end);
        end.link.close(Kind.Close);
      } else if (choice < 50) end.link.queue(end.next(length()));
      else end.link.send(Kind.Data, end.next(length()));
    }
    for (const end of ends) {
      end.resume();
      if (!closed.has(end)) end.link.send(Kind.End);
    }
    await until(() => ends.every(({ events }) => events.length > 0));
    for (const [sender, receiver] of pairs.flatMap((pair) => [pair, pair.toReversed()])) {
      expect(receiver.isIntact).toBe(true);
      expect(receiver.heldMax).toBeLessThan(WINDOW_BYTES + BUDGETS.threadRecordBytes);
      const last = closed.has(sender) ? `Close at ${receiver.received}` : `End at ${sender.sent}`;
      expect(receiver.events).toEqual([last]);
    }
  },
);

test("readers that have stopped delay no other, although their windows exceed the ring", async () => {
  const [[sender, receiver], ...stopped] = connections(20);
  for (const [near, far] of stopped) {
    far.isPaused = true;
    near.link.send(Kind.Data, near.next(2 * WINDOW_BYTES));
  }
  for (let i = 0; i < 20; i++) sender.link.send(Kind.Data, sender.next(500_000));
  await until(() => receiver.received === sender.sent);
  expect(stopped.map(([, far]) => far.received)).toEqual(stopped.map(() => WINDOW_BYTES));
});

test("a channel's counters wrap around", async () => {
  const payload = PATTERN.subarray(0, BUDGETS.threadRecordBytes - 3);
  const count = Math.ceil(2 ** 32 / payload.length) + 100;
  let intact = 0;
  const [channel] = channels(
    () => {},
    (_, id, bytes, start, end) => {
      if (id === intact && end - start === payload.length && bytes[end - 1] === payload.at(-1)) intact++;
    },
  );
  for (let id = 0; id < count; id++) {
    if (!channel.hasRoom) await new Promise<void>((resolve) => channel.awaitRoom(resolve));
    channel.send(Kind.Data, id, payload, 0, payload.length);
  }
  await until(() => intact === count);
});
