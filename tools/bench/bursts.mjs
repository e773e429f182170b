// The light client of the bad-day section's floods. It does what the bystander does, and also behaves like a
// Kubernetes API server: it has many connections under one certificate, and sends bursts of calls for objects
// of 20 KB. It also takes locks through the Lock service, and starts watches in the past.

import { randomBytes } from "node:crypto";
import { dial } from "../../dist/rpc/index.js";
import { Bystander, CALL } from "./bystander.mjs";
import {
  bytesField,
  findField,
  headerRevision,
  LOCK,
  PUT,
  putRequest,
  RANGE,
  rangeRequest,
  UNLOCK,
  WATCH,
  WatchResponse,
  watchCreateRequest,
} from "./messages.mjs";

const CONNECTIONS_PER_MEMBER = 10;
const BURST_CALLS = 20;
const OBJECT_BYTES = 20_000;
/** The periods differ, so that the kinds of calls do not always start together. */
const EVERY_MS = { puts: 470, gets: 430, locks: 310, watches: 290 };

const KEYS = Array.from({ length: BURST_CALLS }, (_, i) => Buffer.from(`/registry/pods/${i}`));
const PUTS = KEYS.map((key) => putRequest(key, randomBytes(OBJECT_BYTES)));
const GETS = KEYS.map((key) => rangeRequest(key));

export class BurstingClient extends Bystander {
  /**
   * @param {import("./endpoints.mjs").Endpoint[]} members
   * @param {{ca: Buffer, cert: Buffer, key: Buffer}} tls
   */
  static async connect(members, tls) {
    const client = new BurstingClient(
      members.map(({ origin }) => origin),
      tls,
    );
    const open = ({ host, tlsPort }) => dial({ address: { host, port: tlsPort }, tls });
    client.connections = await Promise.all(
      members.map((member) =>
        Promise.all(Array.from({ length: CONNECTIONS_PER_MEMBER }, () => open(member))),
      ),
    );
    client.revision = headerRevision(Buffer.from(await client.connections[0][0].unary(PUT, PUTS[0])));
    return client;
  }

  startCalls() {
    const atEachMember = (everyMs, call) =>
      this.connections.map((connections) => {
        let sent = 0;
        return this.paced(everyMs, () => call(connections[sent++ % connections.length]));
      });
    const burst = (method, messages) => (connection) =>
      messages.map((one) => connection.unary(method, one, CALL));
    return {
      ...super.startCalls(),
      "bursts of writes": atEachMember(EVERY_MS.puts, burst(PUT, PUTS)),
      "bursts of reads": atEachMember(EVERY_MS.gets, burst(RANGE, GETS)),
      locks: atEachMember(EVERY_MS.locks, lockAndUnlock),
      watches: atEachMember(EVERY_MS.watches, (connection) => firstEvent(connection, this.revision)),
    };
  }

  close() {
    super.close();
    for (const connection of this.connections.flat()) connection.close();
  }
}

async function lockAndUnlock(connection) {
  const response = Buffer.from(await connection.unary(LOCK, bytesField(1, randomBytes(8)), CALL));
  const { start, end } = findField(response, 2);
  await connection.unary(UNLOCK, bytesField(1, response.subarray(start, end)), CALL);
}

/** Starts a watch at a revision that has an event, and resolves when that arrives. */
async function firstEvent(connection, revision) {
  const response = new WatchResponse();
  let call;
  try {
    await new Promise((resolve, reject) => {
      const onMessage = (message) => response.read(Buffer.from(message), 0, message.length, resolve);
      connection.stream(WATCH, { onMessage, onEnd: reject }, CALL).then((opened) => {
        call = opened;
        call.send(watchCreateRequest(KEYS[0], revision));
      }, reject);
    });
  } finally {
    call?.cancel();
  }
}
