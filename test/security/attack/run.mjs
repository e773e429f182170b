#!/usr/bin/env node
// npm run suite attack -- [--size short] [--only NAME,NAME] [--port tls] [--members 3]
//
// Runs the attacks of attacks.ts against one member, or the leader of three, one after another. Beside them
// an honest client makes 200 requests a second. `--size short` takes about a minute; `--port tls` puts
// everything on TLS. The run fails when the member ends, an election takes place, the honest client gets an
// error, an attacker is never cut, or the memory is not back within 200 MB after a minute. It prints how long
// things took beside their limits: p99 of the honest client 250 ms, growth of the memory 256 MB, an attacker
// cut after 11 s.

import { runSeeded } from "../../support/run-seeded.mjs";

const OPTIONS = { size: "full", only: "", port: "plain", members: "1" };

runSeeded("test/security/attack", "ATTACK", OPTIONS, ({ size, only, port, members }) => {
  return `${size} attacks ${only} on ${members} member(s), ${port} port`;
});
