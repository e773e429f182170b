// Runs the callbacks of `Clock.setNext`, and shares the event loop between them and new connections. Node accepts
// one connection per iteration. Beside a range whose steps take milliseconds, the clients of a failed member
// would therefore wait in the kernel's queue until their leases expire. So while each iteration brings a
// connection, the callbacks pause for as long as they last took. They keep their order.

const { setImmediate } = globalThis;
const now = performance.now.bind(performance);

/** Raft pauses too, so this is far below a heartbeat interval. */
const PAUSE_MS_MAX = 20;

/** The callbacks that wait for the end of a pause. All members in a process share it, as they share the loop. */
let paused: (() => void)[] | undefined;
let hasAccepted = false;

export function setNext(callback: () => void): void {
  if (paused === undefined) setImmediate(callback);
  else paused.push(callback);
}

/** To be called for each accepted connection, because more may be waiting behind it. */
export function yieldToConnections(): void {
  hasAccepted = true;
  if (paused !== undefined) return;
  const callbacks: (() => void)[] = [];
  paused = callbacks;
  const beganMs = now();
  const resumeBy = (untilMs: number): void => {
    const goesOn = hasAccepted && now() < untilMs;
    hasAccepted = false;
    if (goesOn) return void setImmediate(resumeBy, untilMs);
    paused = undefined;
    for (const callback of callbacks) setImmediate(callback);
  };
  // This runs after the callbacks that are already scheduled, and so measures them.
  setImmediate(() => resumeBy(now() + Math.min(now() - beganMs, PAUSE_MS_MAX)));
}
