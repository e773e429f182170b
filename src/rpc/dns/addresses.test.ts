// Tests that each name has one lookup at a time, and that known addresses are used while the DNS server does
// not respond.

import type { LookupAddress } from "node:dns";
import { beforeEach, expect, test } from "vitest";
import { ManualClock, turns } from "#testing";
import { AddressBook, askNetwork } from "./addresses.js";

const OLD = [{ address: "10.0.0.1", family: 4 }];
const NEW = [
  { address: "fd00::2", family: 6 },
  { address: "10.0.0.2", family: 4 },
];

interface Question {
  readonly name: string;
  answer(found: LookupAddress[]): void;
  fail(error: Error): void;
}

let asked: Question[];
let network: string[];
let clock: ManualClock;
let book: AddressBook;

beforeEach(() => {
  [asked, network, clock] = [[], [], new ManualClock()];
  const system = (name: string) =>
    new Promise<LookupAddress[]>((answer, fail) => void asked.push({ name, answer, fail }));
  const servers = async (name: string) => {
    network.push(name);
    if (name === "unknown") throw new Error("no such name");
    return OLD;
  };
  book = new AddressBook(system, servers, clock);
});

test("concurrent callers share one lookup, and a later caller starts a new one", async () => {
  const responses = [book.find("a"), book.find("a"), book.find("b")];
  expect(asked.map(({ name }) => name)).toEqual(["a", "b"]);
  asked[0].answer(OLD);
  asked[1].answer(NEW);
  expect(await Promise.all(responses)).toEqual([OLD, OLD, NEW]);
  const next = book.find("a");
  asked[2].answer(NEW);
  expect(await next).toBe(NEW);
});

test("the last known addresses are used while a lookup hangs or fails", async () => {
  const first = book.find("a");
  asked[0].answer(OLD);
  await first;
  for (let i = 0; i < 5; i++) {
    const slow = book.find("a");
    clock.advance(500);
    expect(await slow).toBe(OLD);
  }
  expect(asked).toHaveLength(2);
  asked[1].fail(new Error("EAI_AGAIN"));
  const failed = book.find("a");
  asked[2]?.fail(new Error("EAI_AGAIN"));
  expect(await failed).toBe(OLD);
  expect(network).toEqual([]);
});

test("the addresses of a name that is gone are forgotten", async () => {
  const first = book.find("a");
  asked[0].answer(OLD);
  await first;
  const gone = book.find("a");
  asked[1].fail(Object.assign(new Error("getaddrinfo ENOTFOUND a"), { code: "ENOTFOUND" }));
  await expect(gone).rejects.toThrow("ENOTFOUND");
  const unsure = book.find("a");
  asked[2].fail(Object.assign(new Error("getaddrinfo EAI_AGAIN a"), { code: "EAI_AGAIN" }));
  await expect(unsure).rejects.toThrow("EAI_AGAIN");
});

test("a name that was never resolved is queried without the thread pool, but only the system resolver can fail it", async () => {
  const found = book.find("a");
  const unknown = book.find("unknown");
  clock.advance(500);
  expect(await found).toBe(OLD);
  expect(network).toEqual(["a", "unknown"]);
  asked[1].fail(new Error("getaddrinfo ENOTFOUND unknown"));
  await expect(unknown).rejects.toThrow("ENOTFOUND");
  expect(clock.pending).toBe(0);
});

test("name servers get the queries that the system would send, so a short name does not resolve to a foreign host", async () => {
  const tried: string[] = [];
  const ask = async (address: string, name: string): Promise<string[]> => {
    if (name.startsWith("silent")) throw Object.assign(new Error("timeout"), { code: "ETIMEOUT" });
    if (name === "etcd.dev" || name === "etcd.dev.svc.local") return [address];
    throw Object.assign(new Error("no such name"), { code: "ENOTFOUND" });
  };
  const resolver = {
    resolve4: (name: string) => {
      tried.push(name);
      return ask(name === "etcd.dev" ? "192.0.2.1" : "10.0.0.7", name);
    },
    resolve6: () => Promise.reject(Object.assign(new Error("no data"), { code: "ENODATA" })),
  } as unknown as Parameters<typeof askNetwork>[2];
  const config = "search app.svc.local svc.local\noptions ndots:5";
  expect(await askNetwork("etcd.dev", config, resolver)).toEqual([{ address: "10.0.0.7", family: 4 }]);
  await expect(askNetwork("silent.dev", config, resolver)).rejects.toThrow("ENOTFOUND");
  expect(tried).toEqual(["etcd.dev.app.svc.local", "etcd.dev.svc.local", "silent.dev.app.svc.local"]);
});

test("sockets get the addresses of the family that they ask for", async () => {
  const lookup = (options: object) => {
    const result = new Promise((resolve) => book.lookup("a", options, (...answer) => resolve(answer)));
    asked.at(-1)?.answer(NEW);
    return result;
  };
  expect(await lookup({ all: true })).toEqual([null, NEW]);
  expect(await lookup({})).toEqual([null, "fd00::2", 6]);
  expect(await lookup({ family: 4 })).toEqual([null, "10.0.0.2", 4]);
  expect(await lookup({ family: "IPv6", all: true })).toEqual([null, [NEW[0]]]);
});

test("a socket gets the error of a failed lookup, and ENOTFOUND if no address is of its family", async () => {
  const lookup = () => new Promise((resolve) => book.lookup("a", { family: 6 }, (...all) => resolve(all)));
  const error = new Error("EAI_AGAIN");
  const failed = lookup();
  asked[0].fail(error);
  expect(await failed).toEqual([error, ""]);
  const unsuitable = lookup();
  asked[1].answer(OLD);
  expect(await unsuitable).toMatchObject([
    { message: "getaddrinfo ENOTFOUND a", code: "ENOTFOUND", syscall: "getaddrinfo" },
    "",
  ]);
});

test("a quick lookup leaves no timer behind", async () => {
  const found = book.find("a");
  asked[0].answer(OLD);
  await found;
  await turns(1);
  expect(clock.pending).toBe(0);
});

test("a thousand names are remembered, and the oldest one makes room for the next", () => {
  for (let i = 0; i < 1000; i++) void book.find(`host${i}`);
  for (const name of ["host0", "another", "host1", "host0"]) void book.find(name);
  expect(asked.slice(1000).map(({ name }) => name)).toEqual(["another", "host0"]);
});

test("an empty response continues the search, and IPv4 addresses come before IPv6 addresses", async () => {
  const resolver = {
    resolve4: async (name: string) => (name === "etcd" ? ["10.0.0.7"] : []),
    resolve6: async (name: string) => (name === "etcd" ? ["fd00::7"] : []),
  } as unknown as Parameters<typeof askNetwork>[2];
  expect(await askNetwork("etcd", "search svc.local", resolver)).toEqual([
    { address: "10.0.0.7", family: 4 },
    { address: "fd00::7", family: 6 },
  ]);
});
