// The cluster simulator's queue of future events: a binary heap ordered by time, and then by order of
// scheduling, so that runs are deterministic. A cancelled event stays in the heap, and is skipped when its
// time comes.

import type { Life } from "./life.js";

export class SimEvent {
  /** Undefined after the event has run or was cancelled. */
  run: (() => void) | undefined;

  constructor(
    public time: number,
    public sequence: number,
    /** The life of the member that the event belongs to. Undefined for events of the world itself. */
    readonly life: Life | undefined,
    readonly kind: EventKind,
    run: () => void,
  ) {
    this.run = run;
  }
}

/** Kinds of events. The trace hash includes them. */
export const EventKind = {
  Timer: 1,
  Next: 2,
  Disk: 3,
  Message: 4,
  Snapshot: 5,
  Request: 6,
  Reply: 7,
  Client: 8,
  Fault: 9,
  Operator: 10,
  Host: 11,
  Phase: 12,
} as const;
export type EventKind = (typeof EventKind)[keyof typeof EventKind];

export class EventQueue {
  private readonly heap: SimEvent[] = [];

  get length(): number {
    return this.heap.length;
  }

  peek(): SimEvent | undefined {
    return this.heap[0];
  }

  push(event: SimEvent): void {
    const { heap } = this;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(event, heap[parent])) break;
      heap[at] = heap[parent];
      at = parent;
    }
    heap[at] = event;
  }

  pop(): SimEvent | undefined {
    const { heap } = this;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    const count = heap.length;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= count) break;
      if (child + 1 < count && isBefore(heap[child + 1], heap[child])) child++;
      if (!isBefore(heap[child], last)) break;
      heap[at] = heap[child];
      at = child;
    }
    heap[at] = last;
    return first;
  }
}

function isBefore(a: SimEvent, b: SimEvent): boolean {
  return a.time < b.time || (a.time === b.time && a.sequence < b.sequence);
}
