// The loads of the memory test. Each runs until `isOver` returns true, and counts the outcome of every call.

import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fromBinary } from "@bufbuild/protobuf";
import { Client, EtcdError, op, StatusCode } from "../../../dist/client/index.js";
import { rpcConnector } from "../../../dist/client/rpc-transport.js";
import { electionpb, lockpb, messageBytes, rpcpb } from "../../../dist/proto/index.js";

const KIB = 1024;
const LARGE = Buffer.alloc(1000 * KIB, "v");
const LARGEST = Buffer.alloc(1400 * KIB, "v");
const POD = Buffer.alloc(15 * KIB, "p");
const PODS = 500;
const CALL_MS = 20_000;
const DIAL_MS = 2000;
/** How long a caller of the Lock and Election services waits. */
const WAIT_MS = 4000;
/** With the default, resending rejected megabytes would use up the CPU of this process. */
const BACKOFF_MS = 500;
/** Long keys fill the memory sooner. */
const LEAKED_KEY_BYTES = 500;
/** About as many of the shortest requests as a stream's flow-control window takes, and how long none is read. */
const UNREAD_REJECTIONS = 90_000;
const UNREAD_MS = 3000;
const REJECTED_STREAMS = 10_000;
const WATCH_HEADERS = {
  ":method": "POST",
  ":path": "/etcdserverpb.Watch/Watch",
  "content-type": "application/grpc",
};

const times = (count, work) => Promise.all(Array.from({ length: count }, (_, i) => work(i)));

export class Floods {
  served = 0;
  failedAttempts = 0;
  /** The messages of the errors that a client would not retry. */
  unexpected = new Set();
  /** What the flood has yet to get before it may end, if anything. */
  awaited = undefined;
  clients = [];
  sockets = [];

  /** @param {() => boolean} isOver @param {number} scale below 1 for a slow machine: fewer calls at a time, and longer timeouts */
  constructor(port, isOver, scale = 1) {
    this.scale = scale;
    this.port = port;
    this.isOver = isOver;
  }

  /** 40 connections with 8 puts of 1 MB in flight each. */
  largePuts() {
    return times(40, (i) => {
      const client = this.client();
      return times(Math.max(3, 8 * this.scale), () => this.repeat(() => client.kv.put(`large/${i}`, LARGE)));
    });
  }

  /** 10 connections with one put each, of nearly the largest size. Few are rejected, so many are committed. */
  largestPuts() {
    return times(10, (i) => {
      const client = this.client();
      return this.repeat(() => client.kv.put(`large/${i % 2}`, LARGEST));
    });
  }

  /** Bursts of 150 such puts through the JSON gateway, each on a connection of its own. */
  async jsonPuts() {
    const body = Buffer.from(JSON.stringify({ key: "anNvbg==", value: LARGEST.toString("base64") }));
    const put = async () => {
      const response = await fetch(`http://127.0.0.1:${this.port}/v3/kv/put`, { method: "POST", body });
      const text = await response.text();
      if (response.ok) this.served++;
      else if ([429, 503].includes(response.status)) this.failedAttempts++;
      else this.unexpected.add(text);
    };
    while (!this.isOver()) await times(Math.max(40, 150 * this.scale), put);
  }

  /** 60 connections with 4 lists of 7.5 MB in flight each. Nine in ten of them read slowly. */
  async largeLists() {
    const writer = this.client();
    for (let i = 0; i < PODS; i++) await writer.kv.put(`pods/${i}`, POD);
    // The slow readers of ten connections still ask for more than the limit.
    await times(Math.max(10, 60 * this.scale), (i) => {
      const client = this.client({ isSlow: i % 10 !== 0 });
      return times(4, () => this.repeat(() => client.kv.get("pods/", { prefix: true })));
    });
  }

  /** 100 watch streams that are not read, each of a key of its own that receives values of 1 MB. */
  async slowWatchers() {
    const writer = this.client();
    await times(100, async (i) => {
      const watcher = this.client({ isSlow: true }).watch.create(`watched/${i}`, { createdNotify: true });
      await watcher[Symbol.asyncIterator]().next();
    });
    let puts = 0;
    await times(4, () => this.repeat(() => writer.kv.put(`watched/${puts++ % 100}`, LARGE)));
  }

  /** 3000 connections, each of which writes values of 100 KB. */
  manyConnections() {
    return times(3000 * this.scale, async (i) => {
      await sleep(i);
      const client = this.client();
      await this.repeat(() => client.kv.put(`many/${i}`, LARGE.subarray(0, 100 * KIB)));
    });
  }

  /** 300 candidates with values of 1 MB, which wait for one leadership and give up after a few seconds. */
  largeCampaigns() {
    const request = { name: Buffer.from("election"), value: LARGE };
    return this.contend(30, 10, electionpb.Election.method.campaign, request);
  }

  /** 20 000 such callers of the Lock service. */
  manyLocks() {
    return this.contend(20, 1000 * this.scale, lockpb.Lock.method.lock, { name: Buffer.from("lock") });
  }

  /** Only the first caller ever wins. It goes ahead, because within the crowd it might give up before it has won. */
  async contend(connections, calls, method, request) {
    const holder = this.client();
    await holder.call(method, { ...request, lease: (await holder.lease.grant(600)).id });
    this.served++;
    await times(connections, () => {
      const client = this.client();
      return times(calls, async () => {
        const { id: lease } = await client.lease.grant(600);
        await this.repeat(() =>
          client.call(method, { ...request, lease }, { timeoutMs: WAIT_MS / this.scale }),
        );
      });
    });
  }

  /** Small transactions that write up to 128 stored values of 1 MB again, with `ignore_value`. */
  keptValues() {
    return this.growingTransactions((key) => op.put(key, "", { ignoreValue: true }));
  }

  /** Transactions that return up to 128 values of 1 MB. */
  largeResponses() {
    return this.growingTransactions((key) => op.get(key));
  }

  /** Repeats a transaction, with more keys each time until it is rejected as too large. */
  async growingTransactions(operationOf) {
    const { kv } = this.client();
    const success = [op.put("small", "")];
    let isLargest = false;
    await this.repeat(async () => {
      for (let i = 0; i < 4 && !isLargest && success.length < 128; i++) {
        await kv.put(`large/${success.length}`, LARGE);
        success.push(operationOf(`large/${success.length}`));
      }
      try {
        await kv.txn({ success });
      } catch (error) {
        if (error.code !== StatusCode.ResourceExhausted || error.retryable) throw error;
        isLargest = true;
        success.pop();
      }
    });
  }

  /**
   * One stream opens watchers until the member is short of memory. It then ignores the rejections, and sends
   * requests without reading their responses.
   */
  async leakedWatchers() {
    this.awaited = "its rejections";
    const session = connectHttp2(`http://127.0.0.1:${this.port}`, { maxSessionMemory: 1000 });
    this.sockets.push(session);
    const stream = session.request(WATCH_HEADERS);
    session.on("error", (error) => stream.destroy(error));
    const responses = this.watchResponses(stream);
    let sent = 0;
    const send = (keys) => stream.write(Buffer.concat(keys.map(createRequest)));
    const readAll = async () => {
      while (this.served + this.failedAttempts < sent)
        if ((await responses.next()).done) throw new Error("the member has ended the stream");
    };
    while (this.failedAttempts === 0) {
      send(Array.from({ length: 200 }, () => String(sent++).padEnd(LEAKED_KEY_BYTES, "k")));
      await readAll();
    }
    send(Array.from({ length: UNREAD_REJECTIONS }, () => String(sent++ % 10)));
    await sleep(UNREAD_MS / this.scale);
    await readAll();
    this.awaited = undefined;
  }

  /** Each watcher has its own stream, as with jetcd. The client ignores its rejections. */
  async leakedStreams() {
    this.awaited = "its rejections";
    const session = connectHttp2(`http://127.0.0.1:${this.port}`, { maxSessionMemory: 1000 });
    this.sockets.push(session);
    // Each stream gets the error too.
    session.on("error", () => {});
    const isServed = () =>
      new Promise((resolve, reject) => {
        const stream = session.request(WATCH_HEADERS).on("error", reject);
        stream.on("data", () => resolve(true)).on("end", () => resolve(false));
        stream.write(createRequest(String(this.served).padEnd(LEAKED_KEY_BYTES, "k")));
      });
    await times(200, async () => {
      while (this.failedAttempts < REJECTED_STREAMS) {
        if (await isServed()) this.served++;
        else this.failedAttempts++;
      }
    }).catch((error) => {
      // At the last level, the member disconnects the client. It must have rejected streams before that.
      if (this.failedAttempts === 0) throw error;
    });
    this.awaited = undefined;
  }

  /** Counts the created and the rejected watchers of a stream, and yields after each chunk. */
  async *watchResponses(stream) {
    let rest = Buffer.alloc(0);
    for await (const chunk of stream) {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
        const end = 5 + rest.readUInt32BE(1);
        const { created, canceled } = fromBinary(rpcpb.WatchResponseSchema, rest.subarray(5, end));
        if (created && canceled) this.failedAttempts++;
        else if (created) this.served++;
        rest = rest.subarray(end);
      }
      yield;
    }
  }

  close() {
    for (const client of this.clients) client.close();
    for (const socket of this.sockets) socket.destroy();
  }

  client({ isSlow = false } = {}) {
    const client = new Client({
      endpoints: [`127.0.0.1:${this.port}`],
      callTimeoutMs: CALL_MS / this.scale,
      dialTimeoutMs: DIAL_MS / this.scale,
      backoffWaitMs: BACKOFF_MS,
      onAttemptFailed: () => this.isOver() || this.failedAttempts++,
      connector: isSlow ? rpcConnector(() => this.slowSocket()) : undefined,
    });
    this.clients.push(client);
    return client;
  }

  /** A socket that delivers one chunk every quarter of a second. */
  slowSocket() {
    const socket = connect(this.port, "127.0.0.1");
    const resume = socket.resume.bind(socket);
    socket.once("connect", () => {
      // The client resumes a paused socket after every chunk.
      socket.resume = () => socket;
      socket.on("data", () => {
        socket.pause();
        setTimeout(resume, 250);
      });
      resume();
    });
    this.sockets.push(socket);
    return socket;
  }

  async repeat(call) {
    while (!this.isOver()) {
      try {
        await call();
        this.served++;
      } catch (error) {
        // Closing the clients at the end fails the calls that are still in flight.
        if (this.isOver()) return;
        if (!(error instanceof EtcdError && error.retryable)) this.unexpected.add(error.message);
        await sleep(100);
      }
    }
  }
}

/** Returns the gRPC message that creates a watcher. @param {string} key */
function createRequest(key) {
  const requestUnion = { case: "createRequest", value: { key: Buffer.from(key) } };
  const message = Buffer.concat([Buffer.alloc(5), messageBytes(rpcpb.WatchRequestSchema, { requestUnion })]);
  message.writeUInt32BE(message.length - 5, 1);
  return message;
}
