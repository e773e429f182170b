// Next.js calls `register` when a server starts.

export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") await import("./scheduler.js");
}
