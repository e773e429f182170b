// A greedy client of the bad-day section, in a process of its own. Each of its streams watches a prefix from
// revision 1, and begins again at its first event. It prints how many it has received per second.
//
//   node history-flood.mjs HOST PORT PREFIX SECONDS

import { dial } from "./http2.mjs";
import { prefixEnd, WATCH, WatchResponse, watchCreateRequest } from "./messages.mjs";

const CONNECTIONS = 20;
const STREAMS_PER_CONNECTION = 20;

const [host, port, prefix, seconds] = process.argv.slice(2);
const request = watchCreateRequest(Buffer.from(prefix), 1, prefixEnd(Buffer.from(prefix)));
const response = new WatchResponse();
let received = 0;

function replay(client) {
  let hasEvent = false;
  const stream = client.open(WATCH, {
    onMessage(buf, start, end) {
      if (hasEvent) return;
      response.read(buf, start, end, () => {
        hasEvent = true;
      });
      if (!hasEvent) return;
      received++;
      stream.cancel();
      replay(client);
    },
    onEnd(error) {
      if (!hasEvent) throw error ?? new Error("the member has ended a watch stream");
    },
  });
  stream.send(request);
}

setTimeout(() => {
  console.log(received / Number(seconds));
  process.exit(0);
}, Number(seconds) * 1000);
for (let i = 0; i < CONNECTIONS; i++) {
  const client = await dial(host, Number(port));
  for (let stream = 0; stream < STREAMS_PER_CONNECTION; stream++) replay(client);
}
