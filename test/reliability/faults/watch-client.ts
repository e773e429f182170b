// A client that watches keys on one stream with a few watchers. When the stream breaks, and occasionally on
// purpose, it moves to another member and resumes where it was.

import { SeededRandom } from "#base";
import {
  decodeWatchResponse,
  encodeWatchAsk,
  type History,
  KEY_PREFIX,
  KEYS_END,
  type Knowledge,
  keyOf,
  type Plan,
  pick,
  type WatchAsk,
  type WatchCreate,
  type WatchStreamRecord,
} from "#sim";
import type { BidiStream } from "../../support/index.js";
import type { FaultCluster } from "./fault-cluster.js";

const STREAM_MS_MAX = 8000;
const WATCH = "/etcdserverpb.Watch/Watch";

type Wish = { -readonly [K in keyof WatchCreate]: WatchCreate[K] };
type Stream = BidiStream<Uint8Array, Buffer>;

export class WatchClient {
  private readonly keys: number;
  private readonly random: SeededRandom;
  private readonly wishes: Wish[] = [];
  private stream: Stream | undefined;
  private timer: NodeJS.Timeout | undefined;
  private isCalm = false;
  private isStopping = false;

  constructor(
    private readonly id: number,
    plan: Plan,
    private readonly cluster: FaultCluster,
    private readonly history: History,
    private readonly knowledge: Knowledge,
  ) {
    this.keys = plan.keys;
    this.random = new SeededRandom(plan.seed * 100 + 75 + id);
  }

  async run(): Promise<void> {
    while (!this.isStopping) {
      await this.watchOnce();
      await new Promise((resolve) => setTimeout(resolve, 20 + this.random.below(200)));
    }
  }

  /** Keeps the present stream, so that it must deliver everything. */
  calm(): void {
    this.isCalm = true;
    clearTimeout(this.timer);
  }

  stop(): void {
    this.isStopping = true;
    this.stream?.cancel();
  }

  private async watchOnce(): Promise<void> {
    const { present } = this.cluster;
    const member = present[this.random.below(present.length)];
    const record: WatchStreamRecord = {
      id: this.history.watches.length,
      client: this.id,
      member: member.place,
      openedAt: performance.now(),
      asks: [],
      responses: [],
      stalls: [],
      endedAt: Number.POSITIVE_INFINITY,
      endReason: "",
    };
    this.history.watches.push(record);
    const stream = member.client.streamBytes(WATCH);
    this.stream = stream;
    if (this.wishes.length === 0 || this.random.below(4) === 0) this.newWishes();
    for (const wish of this.wishes) this.ask(stream, record, { ...wish, time: performance.now() });
    let hasLeft = false;
    if (!this.isCalm)
      this.timer = setTimeout(() => {
        hasLeft = true;
        stream.cancel();
      }, this.random.below(STREAM_MS_MAX));
    await this.read(stream, record);
    clearTimeout(this.timer);
    record.endedAt = performance.now();
    record.endReason = hasLeft || this.isStopping ? "client" : "network";
  }

  private async read(stream: Stream, record: WatchStreamRecord): Promise<void> {
    for (;;) {
      const item = await stream.next(60_000);
      if (item === undefined) continue;
      if ("status" in item) return;
      const response = decodeWatchResponse(item.message, performance.now());
      record.responses.push(response);
      const wish = this.wishes.find(({ watchId }) => watchId === response.watchId);
      if (wish === undefined) continue;
      const last = response.events.at(-1);
      // A fragment may end within a revision, which then has to come again.
      if (last !== undefined) wish.startRevision = last.kv.modRevision + (response.fragment ? 0 : 1);
      else if (response.created && wish.startRevision === 0) wish.startRevision = response.revision + 1;
      if (response.canceled) wish.startRevision = Math.max(wish.startRevision, response.compactRevision);
      if (this.random.below(50) === 0)
        this.ask(stream, record, { kind: "progress", time: performance.now() });
    }
  }

  private ask(stream: Stream, record: WatchStreamRecord, ask: WatchAsk): void {
    record.asks.push(ask);
    stream.send(encodeWatchAsk(ask));
  }

  private newWishes(): void {
    const { random, knowledge } = this;
    this.wishes.length = 0;
    const count = 1 + random.below(3);
    for (let watchId = 1; watchId <= count; watchId++) {
      const isAll = random.below(3) !== 0;
      const { revision, compacted } = knowledge;
      this.wishes.push({
        kind: "create",
        time: 0,
        watchId,
        key: isAll ? KEY_PREFIX : keyOf(random, this.keys),
        rangeEnd: isAll ? KEYS_END : "",
        startRevision: pick(random, [0, 0, revision, Math.max(1, revision - 50), compacted + 1]),
        prevKv: random.below(3) === 0,
        progressNotify: random.below(3) === 0,
        noPut: random.below(10) === 0,
        noDelete: random.below(10) === 0,
        fragment: random.below(3) === 0,
      });
    }
  }
}
