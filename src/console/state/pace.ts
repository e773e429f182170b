// Limits the load that a tab of the web console puts on the cluster. Every request spends from one budget.
// What the user asks for is sent at once, while refreshes wait until the budget allows them.

/** With the poll of the members every two seconds, a tab that is left alone averages below five a second. */
const REQUESTS_PER_SECOND = 4;
const BURST = 10;

let budget = BURST;
let refilledMs = 0;

export function spend(): void {
  refill();
  budget = Math.max(-BURST, budget - 1);
}

/** Waits until a request that nobody is waiting for may be sent, or until `signal` is aborted. */
export async function turn(signal: AbortSignal): Promise<void> {
  for (refill(); budget < 1 && !signal.aborted; refill())
    await pause(((1 - budget) * 1000) / REQUESTS_PER_SECOND, signal);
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
