// The HTTP endpoints for debugging. /debug/vars is always served, as in etcd. With --enable-pprof, a member
// also serves CPU and heap profiles under /debug/pprof/, and /config/local/log, which changes the log level
// at runtime.

import { Session } from "node:inspector/promises";
import { BACKGROUND_CLOCK, type LogLevel, sleep } from "#base";
import { withoutPasswords } from "#config";
import type { Replica } from "#replica";
import { type Exchange, type Route, respond, respondWithError } from "#server";
import type { ZapShapedLogger } from "./logging/logger.js";

const JSON_TYPE = "application/json; charset=utf-8";
const LEVELS: readonly string[] = ["debug", "info", "warn", "error"] satisfies LogLevel[];
const LEVEL_BYTES_MAX = 1024;

/** @param withProfiles whether to serve the endpoints of --enable-pprof */
export function debugRoutes(replica: Replica, logger: ZapShapedLogger, withProfiles: boolean): Route[] {
  const variables: Route = {
    path: "/debug/vars",
    serve: ({ response }) => respond(response, 200, JSON_TYPE, variablesOf(replica)),
  };
  if (!withProfiles) return [variables];
  return [
    variables,
    { path: "/debug/pprof/", method: "GET", serve: serveProfile },
    {
      path: "/config/local/log",
      method: "PUT",
      readsBody: true,
      serve: (exchange) => setLogLevel(exchange, logger),
    },
  ];
}

/** The names are those of Go's expvar package. Values that exist only in Go are omitted. */
function variablesOf(replica: Replica): string {
  const { rss, heapTotal, heapUsed, external } = process.memoryUsage();
  return JSON.stringify({
    cmdline: withoutPasswords(process.argv),
    memstats: { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal, OtherSys: external },
    "raft.status": raftStatus(replica),
  });
}

const ROLES: readonly string[] = ["StateFollower", "StateCandidate", "StateLeader", "StatePreCandidate"];
const PROGRESS: readonly string[] = ["StateProbe", "StateReplicate", "StateSnapshot"];

function raftStatus(replica: Replica): Record<string, unknown> {
  const { id, term, vote, commit, applied, leader, role, transferee, members } = replica.node.status();
  const progress = members.map(({ id, match, next, state }) => [
    id.toString(16),
    { match, next, state: PROGRESS[state] },
  ]);
  return {
    id: id.toString(16),
    term,
    vote: vote.toString(16),
    commit,
    lead: leader.toString(16),
    raftState: ROLES[role],
    applied,
    progress: Object.fromEntries(progress),
    leadtransferee: transferee.toString(16),
  };
}

const INDEX = `/debug/pprof/

profile?seconds=30    CPU time, a .cpuprofile for Chrome's developer tools or speedscope
heap?seconds=30       allocations that stay in use, a .heapprofile
cmdline               the command line
`;

async function serveProfile({ response, url }: Exchange): Promise<void> {
  const name = url.pathname.slice("/debug/pprof/".length);
  const seconds = Number(url.searchParams.get("seconds") ?? 30);
  if (name === "") return respond(response, 200, "text/plain; charset=utf-8", INDEX);
  if (name === "cmdline")
    return respond(response, 200, "text/plain; charset=utf-8", withoutPasswords(process.argv).join("\0"));
  if (name !== "profile" && name !== "heap")
    return respondWithError(response, 404, `Unknown profile ${name}`);
  if (!(seconds > 0)) return respondWithError(response, 400, "seconds must be a number above 0");
  const kind = name === "profile" ? "cpu" : "heap";
  let profile: string;
  try {
    profile = await recordProfile(kind, seconds);
  } catch (error) {
    return respondWithError(response, 500, `Could not record a profile: ${String(error)}`);
  }
  response.setHeader("Content-Disposition", `attachment; filename="etcd.${kind}profile"`);
  respond(response, 200, "application/octet-stream", profile);
}

/** Handles PUT {"Level": "DEBUG"}, which etcd supported up to version 3.3. */
async function setLogLevel({ request, response }: Exchange, logger: ZapShapedLogger): Promise<void> {
  let text = "";
  for await (const chunk of request) {
    text += chunk;
    if (text.length > LEVEL_BYTES_MAX) return respondWithError(response, 413, "the body is too long");
  }
  const level = /^\s*\{\s*"Level"\s*:\s*"(\w+)"\s*\}\s*$/.exec(text)?.[1].toLowerCase();
  if (level === undefined || !LEVELS.includes(level)) {
    return respondWithError(
      response,
      400,
      `Invalid log level: send {"Level": "..."} with one of ${LEVELS.join(", ")}`,
    );
  }
  logger.setLevel(level as LogLevel);
  response.statusCode = 204;
  response.end();
}

/** The maximum duration of a recording, in seconds. */
const SECONDS_MAX = 300;

let isRecording = false;

/**
 * Records a profile of this process while the server keeps serving, and returns its JSON.
 * @param kind "cpu" shows where CPU time is spent; "heap" shows which functions allocated the memory that is
 *   still in use at the end
 * @throws Error if another profile is being recorded
 */
async function recordProfile(kind: "cpu" | "heap", seconds: number): Promise<string> {
  if (isRecording) throw new Error("a profile is being recorded already");
  isRecording = true;
  const session = new Session();
  session.connect();
  try {
    if (kind === "cpu") await session.post("Profiler.enable");
    await session.post(kind === "cpu" ? "Profiler.start" : "HeapProfiler.startSampling");
    await sleep(BACKGROUND_CLOCK, Math.min(seconds, SECONDS_MAX) * 1000);
    const { profile } = await (kind === "cpu"
      ? session.post("Profiler.stop")
      : session.post("HeapProfiler.stopSampling"));
    return JSON.stringify(profile);
  } finally {
    session.disconnect();
    isRecording = false;
  }
}
