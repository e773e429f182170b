// Generates random certificate chains, most of them nearly valid. They are encoded by hand, because
// certificate libraries refuse to issue the invalid ones that a verifier must be tested with.

import { createPrivateKey, createPublicKey, type KeyObject, sign } from "node:crypto";
import type { Random } from "#base";

export interface Chain {
  readonly authorities: readonly Buffer[];
  /** What the other side shows, the certificate in question first. */
  readonly shown: readonly Buffer[];
}

const DAY_MS = 86_400_000;

interface Key {
  readonly secret: KeyObject;
  readonly spki: Buffer;
  /** By digest: the identifier of the signature's algorithm. */
  readonly algorithms: Readonly<Record<string, Buffer>>;
}

interface Issuer {
  readonly name: Buffer;
  readonly key: Key;
}

// -- DER ----------------------------------------------------------------------------------------------------

function element(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const whole = Buffer.concat(content);
  const size = whole.length;
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.from([tag, ...length]), whole]);
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => element(0x30, ...parts);
const identifier = (hex: string): Buffer => element(0x06, Buffer.from(hex, "hex"));
const NULL = element(0x05);
const TRUE = element(0x01, Buffer.from([0xff]));

function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\D/g, "").slice(0, 14);
  return element(0x18, Buffer.from(`${digits}Z`));
}

// -- what certificates contain ------------------------------------------------------------------------------

const EC = { sha1: "2a8648ce3d0401", sha256: "2a8648ce3d040302", sha384: "2a8648ce3d040303" };
const RSA = { sha1: "2a864886f70d010105", sha224: "2a864886f70d01010e", sha256: "2a864886f70d01010b" };
const USAGES = {
  server: "2b06010505070301",
  client: "2b06010505070302",
  code: "2b06010505070303",
  any: "551d2500",
};

/** @param pems private keys, so that a seed always makes the same chains but for signatures */
export function readKeys(pems: readonly string[]): readonly Key[] {
  return pems.map((pem) => {
    const secret = createPrivateKey(pem);
    const isRsa = secret.asymmetricKeyType === "rsa";
    const algorithms = Object.entries(isRsa ? RSA : EC).map(([digest, id]) => [
      digest,
      sequence(identifier(id), ...(isRsa ? [NULL] : [])),
    ]);
    const spki = createPublicKey(secret).export({ type: "spki", format: "der" });
    return { secret, spki, algorithms: Object.fromEntries(algorithms) };
  });
}

export class RandomCertificates {
  constructor(
    private readonly random: Random,
    private readonly keys: readonly Key[],
  ) {}

  /** Authorities that have signed each other in some way, of which some are trusted and some are shown. */
  chain(): Chain {
    const made: { readonly issuer: Issuer; readonly der: Buffer }[] = [];
    for (let i = 2 + this.random.below(5); i > 0; i--) {
      const own = { name: this.name(), key: this.one(this.keys) };
      const by = made.length === 0 || this.chance(20) ? own : this.one(made).issuer;
      made.push({ issuer: own, der: this.certificate(own, by, true) });
    }
    const leaf = this.certificate(
      { name: this.name(), key: this.one(this.keys) },
      this.one(made).issuer,
      false,
    );
    const some = (percent: number): Buffer[] => made.filter(() => this.chance(percent)).map(({ der }) => der);
    const authorities = some(40);
    return {
      authorities: authorities.length > 0 ? authorities : [made[0].der],
      shown: [leaf, ...some(70).sort(() => (this.chance(50) ? 1 : -1))],
    };
  }

  private certificate(own: Issuer, by: Issuer, isAuthority: boolean): Buffer {
    const now = Date.now();
    const [from, to] = this.mostly([-9, 9], [-9, -1], [1, 9]).map((days) => now + days * DAY_MS);
    const { secret, algorithms } = this.chance(4) ? this.one(this.keys) : by.key;
    const digest = this.mostly("sha256", ...Object.keys(algorithms));
    const algorithm = algorithms[digest];
    const extensions = this.chance(95) ? [element(0xa3, sequence(...this.extensions(isAuthority)))] : [];
    const signed = sequence(
      ...(extensions.length > 0 ? [element(0xa0, element(0x02, Buffer.from([2])))] : []),
      element(0x02, Buffer.from([this.mostly(1 + this.random.below(100), 0, 0x81)])),
      algorithm,
      this.chance(97) ? by.name : this.name(),
      sequence(time(from), time(to)),
      own.name,
      own.key.spki,
      ...extensions,
    );
    return sequence(signed, algorithm, element(0x03, Buffer.from([0]), sign(digest, signed, secret)));
  }

  /** Few names, so that several authorities share one; the same text may be written in two ways. */
  private name(): Buffer {
    const text = Buffer.from(this.one(["one", "two", "three"]));
    return sequence(element(0x31, sequence(identifier("550403"), element(this.mostly(0x0c, 0x13), text))));
  }

  private extensions(isAuthority: boolean): Buffer[] {
    const all: Buffer[] = [];
    const add = (id: string, percent: number, value: () => Buffer, critical = 10): void => {
      if (!this.chance(percent)) return;
      const marks = this.chance(critical) ? [TRUE] : [];
      all.push(sequence(identifier(id), ...marks, element(0x04, value())));
    };
    const rights = (): Buffer => {
      const length = this.mostly(undefined, 0, 1, 2);
      const limit = length === undefined ? [] : [element(0x02, Buffer.from([length]))];
      return this.chance(95) ? sequence(TRUE, ...limit) : sequence();
    };
    const bits = (): Buffer => element(0x03, Buffer.from(this.mostly([1, 0x06], [7, 0x80], [5, 0x20])));
    const usages = (): Buffer => {
      const one = (): Buffer => identifier(this.one(Object.values(USAGES)));
      return sequence(one(), ...(this.chance(40) ? [one()] : []));
    };
    add("551d13", isAuthority ? 95 : 20, rights, 80); // basic constraints
    add("551d0f", 40, bits, 80); // key usage
    add("551d25", isAuthority ? 15 : 50, usages); // extended key usage
    add("551d11", isAuthority ? 5 : 60, () => this.names()); // alternative names
    add("551d1e", isAuthority ? 6 : 1, () => this.nameConstraints(), 80);
    add("551d20", 5, () => sequence(sequence(identifier("551d2000"))), 50); // policies
    add("551d24", 3, () => sequence(element(0x80, Buffer.from([0]))), 50); // policy constraints: one is required
    add("551d36", 3, () => element(0x02, Buffer.from([0])), 50); // any policy is inhibited
    add("551d0e", 10, () => element(0x04, Buffer.from("key")), 5); // identifier of the key
    add("551d23", 10, () => sequence(element(0x80, Buffer.from("key"))), 5); // and of the authority's
    add("2a0304", 5, () => NULL, 30); // one that no verifier knows
    if (all.length > 0 && this.chance(1)) all.push(all[0]);
    return all.length > 0 ? all : [sequence(identifier("2a0304"), element(0x04, NULL))];
  }

  /** Names of every kind: mail, DNS, URI, address, folder name. */
  private names(): Buffer {
    const kinds: readonly (readonly [number, Buffer])[] = [
      [0x82, Buffer.from("a.test")],
      [0x82, Buffer.from("b.other")],
      [0x87, Buffer.from([127, 0, 0, 1])],
      [0x81, Buffer.from("a@a.test")],
      [0x86, Buffer.from("https://a.test/")],
      [0x82, Buffer.from("\xfc.test", "latin1")],
      [0x87, Buffer.from([1, 2, 3])],
      [0xa4, this.name()],
    ];
    return sequence(...kinds.filter(() => this.chance(20)).map(([tag, value]) => element(tag, value)));
  }

  private nameConstraints(): Buffer {
    const names = element(this.one([0xa0, 0xa1]), sequence(element(0x82, Buffer.from("a.test"))));
    return sequence(names);
  }

  private chance(percent: number): boolean {
    return this.random.below(100) < percent;
  }

  private one<T>(list: readonly T[]): T {
    return list[this.random.below(list.length)];
  }

  /** The first in 88 of 100 cases. */
  private mostly<T>(usual: T, ...others: readonly T[]): T {
    return this.chance(88) ? usual : this.one(others);
  }
}
