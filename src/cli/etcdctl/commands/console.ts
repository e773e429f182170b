// `etcdctl console`, which serves the web console on 127.0.0.1 until it is interrupted. It connects to the
// cluster as an ordinary client, so it also works with clusters that do not serve a console themselves.

import { ExitCode, orExit } from "#base";
import { whenAborted } from "#client";
import { serveConsole } from "#observability";
import { flag } from "../../flags/index.js";
import type { Context, CtlCommand } from "../context.js";

export const CONSOLE: CtlCommand = {
  long: `Serves a web page that shows the cluster: findings, members, keys and their history, live changes, leases,
users and roles. The command prints the page's URL, and runs until it is interrupted. The URL works only on this
machine, and contains a secret: anyone who has it can use your access to the cluster until the command exits.

--endpoints and the TLS flags select the cluster. --user is ignored, because you sign in on the page.
`,
  flags: [flag("port", 0, "port on 127.0.0.1 (0 picks a free one)", { type: "uint" })],
  run: serve,
};

async function serve(context: Context): Promise<undefined> {
  const { username: _user, password: _password, token: _token, ...client } = await context.connection();
  const interrupted = context.host.interrupted();
  const options = { client, port: context.flags.number("port"), timeoutMs: context.timeout.timeoutMs };
  const console = await orExit(ExitCode.Error, () => serveConsole(options));
  context.streams.out(`${console.url}\n`);
  await whenAborted(interrupted);
  await console.close();
}
