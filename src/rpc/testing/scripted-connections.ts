// Sets up a server or a client whose other end is a `ScriptedPeer`, on a manual clock and with a recorded log.

import { type Logger, SILENT } from "#base";
import { ManualClock } from "#testing";
import { ClientConnection, type ClientConnectionOptions } from "../grpc/client-connection.js";
import { RpcServer, type RpcServerOptions } from "../grpc/server.js";
import type { ServerCall } from "../grpc/server-call.js";
import { ConnectionGroup } from "../http2/connection-group.js";
import { PREFACE } from "../http2/protocol.js";
import { EMPTY_SETTINGS, ScriptedPeer } from "./scripted-peer.js";

export function recordedLog() {
  const log: [message: string, fields: unknown][] = [];
  const record: Logger["warn"] = (message, fields) => void log.push([message, fields]);
  const logger: Logger = { ...SILENT, debug: record, warn: record, error: record };
  return { log, logger };
}

/** The line that is logged when a scripted peer without an address is cut. */
export function cutLine(reason: string, detail: string): [string, unknown] {
  return ["closed a misbehaving connection", { "remote-addr": "@", reason, detail }];
}

/**
 * Connects to a new server with the service t.S. Its unary method Echo responds at once. The calls of the unary
 * method Hold and of the bidirectional method Chat are added to `held`, and Chat reports its callbacks in `events`.
 */
export async function scriptedServer(options: Partial<RpcServerOptions> = {}, socketProperties: object = {}) {
  const clock = new ManualClock();
  const { log, logger } = recordedLog();
  const held: ServerCall[] = [];
  const events: string[] = [];
  const server = new RpcServer({ clock, logger, ...options });
  server.register("t.S", "Echo", "unary", (call, request) => call.reply(request));
  server.register("t.S", "Hold", "unary", (call) => void held.push(call));
  server.register("t.S", "Chat", "bidi", (call) => {
    held.push(call);
    return {
      onMessage: ({ length }) => void events.push(`message of ${length}`),
      onHalfClose: () => void events.push("half-close"),
      onCancel: () => void events.push("cancel"),
      onDrain: () => void events.push("drain"),
    };
  });
  const peer = new ScriptedPeer(socketProperties);
  const connection = server.accept(peer.socket);
  const greeting = await peer.send(PREFACE, EMPTY_SETTINGS);
  return { clock, connection, events, greeting, held, log, peer, server };
}

export async function scriptedClient(options: Partial<ClientConnectionOptions> = {}, socketProperties = {}) {
  const clock = new ManualClock();
  const { log, logger } = recordedLog();
  const peer = new ScriptedPeer(socketProperties);
  const connection = new ClientConnection(peer.socket, new ConnectionGroup(clock, logger), {
    authority: "member",
    scheme: "http",
    maxReceiveBytes: 2 ** 22,
    maxSendBytes: 2 ** 22,
    keepaliveTimeMs: 0,
    keepaliveTimeoutMs: 0,
    ...options,
  });
  const greeting = await peer.send(EMPTY_SETTINGS);
  return { clock, connection, greeting, log, peer };
}
