// Test helpers that wait for event-loop iterations, so that tests can let pending callbacks run without
// sleeping.

/**
 * Runs `count` event-loop iterations. Loopback delivers at once, so the sockets of this process have then
 * received what was written to them earlier; a response takes a few iterations more. Use it to test that
 * something does not happen: anything that needs no timer would have happened by then.
 */
export async function turns(count = 10): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}
