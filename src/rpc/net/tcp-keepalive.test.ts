// Runs the timer that spaces the probes in Bun and Deno, against the real kernel. Only the timer's clock is
// simulated. proxy/tcp-keepalive.test.ts checks that every kind of socket gets keepalive.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { BACKGROUND_CLOCK } from "#base";
import { ManualClock } from "#testing";
import { have } from "../../../test/support/needs.js";
import { dropPackets, keepaliveOf } from "../testing/kernel-socket.js";
import { pulseKeepalive, withTcpKeepalive } from "./tcp-keepalive.js";

/** Returns both ends of a connection, of which `near` probes. */
async function idleConnection(): Promise<{ near: Socket; far: Socket; clock: ManualClock }> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const far = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [[near]] = await Promise.all([once(server, "connection"), once(far, "connect")]);
  server.close();
  onTestFinished(() => {
    near.destroy();
    far.destroy();
  });
  const clock = new ManualClock();
  pulseKeepalive(near, clock);
  // From here on, each pulse begins 29.1 s later. It is over 0.9 s after that, before a second probe is due.
  clock.advance(900);
  return { near, far, clock };
}

/** Lets 30 s pass. While keepalive is enabled, it waits until the kernel has done what is expected. */
async function interval(clock: ManualClock, isDone: () => boolean): Promise<void> {
  clock.advance(29_100);
  await expect.poll(isDone, { interval: 5 }).toBe(true);
  clock.advance(900);
}

/** Lets intervals pass, and checks that each has a probe, until at least `count` are unanswered. */
async function loseProbes(near: Socket, clock: ManualClock, count: number): Promise<void> {
  for (let lost = 0; lost < count;) {
    await interval(clock, () => keepaliveOf(near).unansweredProbes > lost);
    const { isOn, unansweredProbes } = keepaliveOf(near);
    expect(isOn).toBe(false);
    expect(unansweredProbes).toBeGreaterThan(lost);
    lost = unansweredProbes;
  }
}

describe.runIf(process.platform === "linux")("keepalive by a timer", () => {
  test("a firewall sees a probe of an idle connection every 30 s", async () => {
    const { near, far, clock } = await idleConnection();
    for (let i = 0; i < 2; i++) {
      const before = keepaliveOf(far).segmentsReceived;
      await interval(clock, () => keepaliveOf(far).segmentsReceived > before);
      expect(keepaliveOf(near).isOn).toBe(false);
    }
  });

  test.runIf(have("socketFilter"))("a connection outlasts an outage of four minutes", async () => {
    const { near, far, clock } = await idleConnection();
    const restore = dropPackets(far);
    await loseProbes(near, clock, 8);
    restore();
    await interval(clock, () => keepaliveOf(near).unansweredProbes === 0);
    near.write("event");
    expect(String((await once(far, "data"))[0])).toBe("event");
  });

  test.runIf(have("socketFilter"))(
    "a connection whose peer has vanished is closed, and its timer stops",
    async () => {
      const { near, far, clock } = await idleConnection();
      dropPackets(far);
      const failure = once(near, "error");
      const closed = new Promise((resolve) => near.once("close", resolve));
      await loseProbes(near, clock, 8);
      // The last pulse stays enabled, so the kernel sends the remaining probes by itself.
      clock.advance(29_100);
      expect((await failure)[0].code).toBe("ETIMEDOUT");
      await closed;
      expect(clock.pending).toBe(0);
    },
  );
});

/** Returns a socket without a connection, and the calls that set its keepalive. */
function idleSocket(parameters = Socket.prototype.setKeepAlive.length): {
  socket: Socket;
  calls: unknown[][];
} {
  const socket = new Socket();
  onTestFinished(() => void socket.destroy());
  const spy = vi.spyOn(socket, "setKeepAlive").mockReturnThis();
  Object.defineProperty(spy, "length", { value: parameters });
  return { socket, calls: spy.mock.calls };
}

test("the timer enables keepalive for 250 ms of every 30 s, until the socket closes", async () => {
  const [{ socket, calls }, clock] = [idleSocket(), new ManualClock()];
  pulseKeepalive(socket, clock);
  const after = (ms: number): unknown[][] => {
    clock.advance(ms);
    return calls.splice(0);
  };
  expect([29_999, 1, 249, 1, 29_749, 1].map(after)).toEqual([
    [],
    [[true, 1000]],
    [],
    [[false]],
    [],
    [[true, 1000]],
  ]);
  await once(socket.destroy(), "close");
  expect(clock.pending).toBe(0);
});

test("a socket that is closed already gets no timer", () => {
  const clock = new ManualClock();
  pulseKeepalive(new Socket().destroy(), clock);
  expect(clock.pending).toBe(0);
});

test("a dialed socket gets etcd's times once it is connected", () => {
  const { socket, calls } = idleSocket();
  withTcpKeepalive(Object.assign(socket, { connecting: true }));
  expect(calls).toEqual([]);
  Object.assign(socket, { connecting: false }).emit("connect");
  expect(calls).toEqual([[true, 30_000, 30_000, 9]]);
});

test.each([
  ["linux", [], 1],
  ["darwin", [[true]], 0],
] as const)(
  "a runtime that cannot set the interval is never given the idle time alone, on %s",
  (system, expected, timers) => {
    const { socket, calls } = idleSocket(2);
    const platform = vi.spyOn(process, "platform", "get").mockReturnValue(system);
    const setTimer = vi.spyOn(BACKGROUND_CLOCK, "setTimer");
    onTestFinished(() => {
      platform.mockRestore();
      setTimer.mockRestore();
    });
    withTcpKeepalive(socket);
    expect(calls).toEqual(expected);
    expect(setTimer).toHaveBeenCalledTimes(timers);
  },
);
