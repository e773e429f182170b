// Limits the load that a tab of the web console puts on the cluster. Only a load that follows an action of the user
// sends its requests at once. Each request of any other load waits for its turn in one budget.

/** With the poll of the members every two seconds, a tab that is left alone averages below five a second. */
const REQUESTS_PER_SECOND = 4;
const BURST = 10;
/** A load that begins this soon after an action counts as its result, because a screen loads in several steps. */
const ATTENTION_MS = 5000;

const paced = new WeakSet<AbortSignal>();
let budget = BURST;
let refilledMs = 0;
let actedMs = Number.NEGATIVE_INFINITY;

export function noteUserAction(): void {
  actedMs = performance.now();
}

export function hasUserJustActed(): boolean {
  return performance.now() - actedMs < ATTENTION_MS;
}

/** Makes all further requests with this signal wait for their turn. */
export function pace(signal: AbortSignal): void {
  paced.add(signal);
}

/** Waits until a request with this signal may be sent, or until the signal is aborted. */
export async function turn(signal: AbortSignal | undefined): Promise<void> {
  if (signal === undefined || !paced.has(signal)) return;
  for (refill(); budget < 1 && !signal.aborted; refill())
    await pause(((1 - budget) * 1000) / REQUESTS_PER_SECOND, signal);
  if (!signal.aborted) budget--;
}

/** Waits for a time, which may be infinite, or until `signal` is aborted. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = Number.isFinite(ms) ? setTimeout(end, Math.ceil(ms)) : undefined;
    signal.addEventListener("abort", end);
  });
}

function refill(): void {
  const nowMs = performance.now();
  budget = Math.min(BURST, budget + (Math.max(0, nowMs - refilledMs) * REQUESTS_PER_SECOND) / 1000);
  refilledMs = nowMs;
}
