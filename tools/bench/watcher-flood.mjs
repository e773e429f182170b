// A greedy client of the bad-day section, in a process of its own. Each of its connections opens a stream
// with many watchers of one key, drops the stream when all are created, and begins again. It prints how many
// watchers it has created per second.
//
//   node watcher-flood.mjs HOST PORT KEY SECONDS

import { dial } from "./http2.mjs";
import { WATCH, WatchResponse, watchCreateRequest } from "./messages.mjs";

const CONNECTIONS = 20;
const WATCHERS_PER_STREAM = 500;

const [host, port, key, seconds] = process.argv.slice(2);
const request = watchCreateRequest(Buffer.from(key));
const response = new WatchResponse();
let created = 0;

function flood(client) {
  let missing = WATCHERS_PER_STREAM;
  const stream = client.open(WATCH, {
    onMessage(buf, start, end) {
      response.read(buf, start, end, () => {});
      if (!response.created) return;
      if (!response.canceled) created++;
      if (--missing > 0) return;
      stream.cancel();
      flood(client);
    },
    onEnd(error) {
      if (missing > 0) throw error ?? new Error("the member has ended a watch stream");
    },
  });
  for (let i = 0; i < WATCHERS_PER_STREAM; i++) stream.send(request);
}

for (let i = 0; i < CONNECTIONS; i++) flood(await dial(host, Number(port)));
setTimeout(() => {
  console.log(created / Number(seconds));
  process.exit(0);
}, Number(seconds) * 1000);
