// Warnings about how an application uses the client. They go through `process.emitWarning`, so they appear on
// standard error, `--trace-warnings` shows the call, and `--disable-warning=CODE` turns them off.

/** Warnings can contain names that come from an application's data, so their number needs a bound. */
const WARNINGS_MAX = 100;

const emitted = new Set<string>();

/** Emits `message` unless this process has emitted it before. */
export function warnOnce(code: `ETCD_${string}`, message: string): void {
  if (emitted.has(message) || emitted.size >= WARNINGS_MAX) return;
  emitted.add(message);
  process.emitWarning(message, { code });
}
