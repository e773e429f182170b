// Prints lines to stdout for tools whose output may be piped into `head`. When the reader closes the pipe,
// the tool exits silently instead of processing the rest of a large file.

process.stdout.on("error", endIfUnread);

export function print(line) {
  console.log(line);
  // The "error" event needs the event loop, which a synchronous walk over a file does not return to.
  if (process.stdout.errored) endIfUnread(process.stdout.errored);
}

function endIfUnread(error) {
  if (error.code !== "EPIPE") throw error;
  process.exit(0);
}
