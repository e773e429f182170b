// Formats numbers and times for the web console.

export function count(value: number): string {
  return value.toLocaleString("en");
}

export function plural(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
}

export function millis(ms: number): string {
  return `${short(ms)} ms`;
}

/** Formats a number with about two or three significant digits. */
export function short(value: number): string {
  if (value >= 10_000) return `${Math.round(value / 1000)}k`;
  return value >= 10 || value === 0 ? String(Math.round(value)) : value.toFixed(value < 1 ? 2 : 1);
}

/** Adds the initial capital and the final period that a text lacks. */
export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith(".") ? "" : "."}`;
}

export function clock(timeMs: number, withSeconds = true): string {
  const second = withSeconds ? ({ second: "2-digit" } as const) : {};
  return new Date(timeMs).toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit", ...second });
}

/** Returns the local time with its UTC offset, in a form that the time flags of etcdctl and etcdutl accept. */
export function timeText(timeMs: number): string {
  const offsetMs = -new Date(timeMs).getTimezoneOffset() * 60_000;
  const local = new Date(timeMs + offsetMs).toISOString().slice(0, 19).replace("T", " ");
  return `${local} ${zoneText(timeMs)}`;
}

/** Returns the browser's UTC offset at a time, such as UTC+01:00. */
export function zoneText(timeMs: number): string {
  const offsetMs = -new Date(timeMs).getTimezoneOffset() * 60_000;
  return `UTC${offsetMs < 0 ? "-" : "+"}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
}
